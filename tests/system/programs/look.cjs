/*
 * look.cjs CHROMIUM URL DIR PROFILE: looks at a page at three sizes, by day and by night, and keeps a
 * picture of each in DIR. Prints as JSON what was seen: the visible text, what should not be there, and whether
 * an app keeps the focus when it gets another place and the tab of a hidden page follows the state. It speaks the
 * devtools protocol over a pipe. The browser's other processes end soon after it; until then they may write to the
 * directory PROFILE. With SIZES=phone,desktop it only looks at those sizes, by day.
 */
"use strict";
const {spawn} = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");

const [chromium, url, directory, profile] = process.argv.slice(2);
const SIZES = [["phone", 390, 844], ["tablet", 820, 1180], ["desktop", 1440, 900]];
const only = process.env.SIZES;
const DEADLINE_MS = 180000;

/* Returns the texts of the page once it has drawn an app with a plot. */
const SEEN = `(() => {
	const last = [...document.querySelectorAll("summary")].pop();

	/* Notes whether every app is on the first screen, and then opens them all. */
	if (last && window.listFits === undefined) {
		window.listFits = last.getBoundingClientRect().bottom <= innerHeight;
		document.querySelectorAll("details").forEach((one) => one.open = true);
		return null;
	}
	const plots = document.querySelectorAll("svg .curve[d^=M]").length;

	return plots === 0 ? null : {
		text: document.body.innerText,
		title: document.title,
		width: document.documentElement.scrollWidth,
		height: document.documentElement.scrollHeight,
		foreign: document.querySelectorAll("body script, body img").length,
		plots,
		axes: [...document.querySelectorAll(".range :first-child")].map((one) => one.textContent),
		listFits: window.listFits,
		marks: ["deploys", "crashes"].filter((name) => document.querySelector("svg ." + name + "[d^=M]")),
		summaries: [...document.querySelectorAll("summary")].map((one) => one.textContent),
	};
})()`;

/* Lets the last app change places with those that failed, and returns whether it still has the focus. */
const KEEPS_FOCUS = `(async () => {
	const ask = window.fetch, last = document.querySelector("main").lastElementChild;
	const summary = last.querySelector("summary");

	summary.focus();
	window.fetch = async (...request) => {
		const page = await (await ask(...request)).json();

		for (const app of page.apps)
			Object.assign(app, {state: app.state === "failed" ? "ready" : "failed", findings: []});
		return new Response(JSON.stringify(page));
	};
	while (last.nextElementSibling === null)
		await new Promise((resolve) => setTimeout(resolve, 50));
	return document.activeElement === summary;
})()`;

/* Hides the page while an app has failed, and returns when its tab has followed the state. */
const FOLLOWS_HIDDEN = `(async () => {
	const ask = window.fetch;

	window.fetch = async (...request) => {
		const page = await (await ask(...request)).json();

		for (const app of page.apps)
			app.state = "ready";
		return new Response(JSON.stringify(page));
	};
	Object.defineProperty(document, "hidden", {value: true});
	/* Again and again, since the page does not listen while it waits for an answer. */
	while (document.title.startsWith("(!)")) {
		document.dispatchEvent(new Event("visibilitychange"));
		await new Promise((resolve) => setTimeout(resolve, 50));
	}
	return document.querySelector("summary").textContent.includes("failed");
})()`;

const browser = spawn(chromium, ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
	"--disable-background-networking", "--disable-component-update", "--disable-sync",
	"--disable-dev-shm-usage", "--remote-debugging-pipe", "--user-data-dir=" + profile,
	...(process.getuid() === 0 ? ["--no-sandbox"] : []), "about:blank"],
{stdio: ["ignore", "ignore", fs.openSync(path.join(directory, "chromium.log"), "w"), "pipe", "pipe"]});
const waiting = new Map(), requests = new Set();
let last = 0, rest = "";

browser.stdio[4].on("data", (data) => {
	const messages = (rest + data).split("\0");

	rest = messages.pop();
	for (const message of messages.map((text) => JSON.parse(text))) {
		if (message.method === "Network.requestWillBeSent")
			requests.add(message.params.request.url);
		if (!waiting.has(message.id))
			continue;
		waiting.get(message.id)(message);
		waiting.delete(message.id);
	}
});

async function call(method, params = {}, sessionId = undefined) {
	const id = ++last;

	browser.stdio[3].write(JSON.stringify({id, method, params, sessionId}) + "\0");
	const answer = await new Promise((resolve) => waiting.set(id, resolve));

	if (answer.error)
		throw new Error(method + ": " + answer.error.message);
	return answer.result;
}

async function look(name, width, height, scheme) {
	const {targetId} = await call("Target.createTarget", {url: "about:blank"});
	const {sessionId} = await call("Target.attachToTarget", {targetId, flatten: true});
	const ask = (method, params) => call(method, params, sessionId);
	let seen = null;

	await ask("Network.enable");
	await ask("Emulation.setDeviceMetricsOverride", {width, height, deviceScaleFactor: 1,
		mobile: name === "phone"});
	await ask("Emulation.setEmulatedMedia", {features: [{name: "prefers-color-scheme", value: scheme}]});
	await ask("Page.navigate", {url});
	while (!seen) {
		await new Promise((resolve) => setTimeout(resolve, 100));
		seen = (await ask("Runtime.evaluate", {expression: SEEN, returnByValue: true})).result.value;
	}
	const {data} = await ask("Page.captureScreenshot", {captureBeyondViewport: true,
		clip: {x: 0, y: 0, width, height: Math.max(height, seen.height), scale: 1}});

	fs.writeFileSync(path.join(directory, "page-" + name + "-" + scheme + ".png"), data, "base64");
	const run = async (expression) => (await ask("Runtime.evaluate",
		{expression, awaitPromise: true, returnByValue: true})).result.value;
	const keepsFocus = !only && await run(KEEPS_FOCUS), followsHidden = !only && await run(FOLLOWS_HIDDEN);

	await call("Target.closeTarget", {targetId});
	return {name, scheme, fits: seen.width <= width, keepsFocus, followsHidden, ...seen};
}

async function main() {
	const views = [];

	for (const [name, width, height] of SIZES.filter(([size]) => !only || only.includes(size)))
		for (const scheme of only ? ["light"] : ["light", "dark"])
			views.push(await look(name, width, height, scheme));
	console.log(JSON.stringify({views, elsewhere: [...requests].filter((one) =>
		!one.startsWith(url) && !one.startsWith("data:") && one !== "about:blank")}));
}

function end(code) {
	/* The pipes break with the browser. */
	browser.stdio[3].on("error", () => {});
	browser.stdio[4].on("error", () => {});
	browser.once("exit", () => process.exit(code));
	browser.kill("SIGKILL");
}

browser.on("error", (error) => {
	console.error(error.message);
	process.exit(1);
});
setTimeout(() => {
	console.error("no page after " + DEADLINE_MS + " ms");
	end(1);
}, DEADLINE_MS);
main().then(() => end(0), (error) => {
	console.error(error);
	end(1);
});
