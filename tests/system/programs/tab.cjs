/*
 * tab.cjs CHROMIUM DIR: keeps one tab of the status page open while a test changes the apps. It reads commands from
 * the FIFO DIR/commands, one at a time, and answers each on DIR/answers with "ok" or with what is wrong:
 *
 *   width PIXELS      resizes the window
 *   skew MS           sets the browser's clock ahead, for the pages that it opens afterward
 *   login USER:WORD   answers each of the browser's password prompts
 *   open URL
 *   until EXPRESSION  waits until the expression is true; it may use the functions in HELPERS
 *   picture FILE
 *   quit
 */
"use strict";
const fs = require("node:fs");
const path = require("node:path");
const {withBrowser} = require("./devtools.cjs");

const [chromium, directory] = process.argv.slice(2);
const UNTIL_MS = 30000, PAUSE_MS = 100;

/* They return only visible text, with each run of white space as one space. */
const HELPERS = `
	const textOf = (element) => element.innerText.replace(/\\s+/g, " ").trim();
	const text = (selector) => textOf(document.querySelector(selector));
	const names = () => [...document.querySelectorAll(".app h2")].map(textOf);
	const card = (name) => document.querySelectorAll(".app")[names().indexOf(name)];
	const row = (name) => textOf(card(name).firstChild);
	const cell = (name, title) => textOf(card(name).querySelector("tbody tr")
		.cells[[...card(name).querySelectorAll("th")].map(textOf).indexOf(title)]);
	const findings = () => [...document.querySelectorAll("#findings b")].map(textOf);
	const isStale = () => document.body.classList.contains("stale") && text("#news") !== "live";`;

const pause = () => new Promise((resolve) => setTimeout(resolve, PAUSE_MS));

const COMMANDS = {
	width: (tab, pixels) => tab.resize(Number(pixels), 844),
	skew: (tab, ms) => tab.call("Page.addScriptToEvaluateOnNewDocument", {source: `
		Date = class extends Date {
			constructor(...parts) { super(...parts.length > 0 ? parts : [Date.now()]); }
			static now() { return super.now() + ${ms}; }
		};`}),
	login(tab, credentials) {
		const [username, password] = credentials.split(":");
		const authChallengeResponse = {response: "ProvideCredentials", username, password};
		/* The page may have canceled the request. */
		const proceed = (method, params) => tab.call(method, params).catch(() => {});

		tab.events.on("Fetch.requestPaused", ({requestId}) => proceed("Fetch.continueRequest", {requestId}));
		tab.events.on("Fetch.authRequired", ({requestId}) =>
			proceed("Fetch.continueWithAuth", {requestId, authChallengeResponse}));
		return tab.call("Fetch.enable", {handleAuthRequests: true});
	},
	open: (tab, url) => tab.call("Page.navigate", {url}),
	picture: (tab, file) => tab.savePicture(file),
	async until(tab, expression) {
		for (const deadline = Date.now() + UNTIL_MS; Date.now() < deadline; await pause()) {
			if (await tab.evaluate(`{${HELPERS} Boolean(${expression})}`))
				return;
			/* This ends the page's pause between two requests. */
			await tab.evaluate('document.dispatchEvent(new Event("visibilitychange"))');
		}
		throw new Error(await tab.evaluate(`{${HELPERS} document.title + ": " + text("body")}`));
	},
};

withBrowser(chromium, path.join(directory, "profile"), path.join(directory, "chromium.log"), async (browser) => {
	const tab = await browser.openTab();

	await COMMANDS.width(tab, 1280);
	for (;;) {
		const line = await fs.promises.readFile(path.join(directory, "commands"), "utf8");
		const [, command, argument] = /^(\S*)\s*(.*)$/s.exec(line.trim());

		if (command === "quit")
			return;
		const answer = await COMMANDS[command](tab, argument).then(() => "ok", (error) => error.message);

		await fs.promises.writeFile(path.join(directory, "answers"), answer + "\n");
	}
});
