/*
 * Runs a headless Chromium, and speaks the DevTools protocol to it over a pipe. The browser's other processes end
 * soon after it, and may write to its profile until then. Use chromium-headless-shell, which starts with a quarter
 * of the CPU time that the whole browser needs.
 */
"use strict";
const {spawn} = require("node:child_process");
const {EventEmitter} = require("node:events");
const fs = require("node:fs");

const DEADLINE_MS = 300000;
const PHONE_WIDTH_MAX = 500;

class Tab {
	constructor(browser, targetId, sessionId) {
		this.call = (method, params) => browser.call(method, params, sessionId);
		this.events = browser.events;
		this.close = () => browser.call("Target.closeTarget", {targetId});
	}

	/* Returns the expression's value, or undefined if it throws. */
	async evaluate(expression) {
		const answer = await this.call("Runtime.evaluate", {expression, awaitPromise: true, returnByValue: true});

		return answer.exceptionDetails ? undefined : answer.result.value;
	}

	resize(width, height) {
		return this.call("Emulation.setDeviceMetricsOverride",
			{width, height, deviceScaleFactor: 1, mobile: width <= PHONE_WIDTH_MAX});
	}

	/* The picture has the whole page. */
	async savePicture(file) {
		const [width, height] = await this.evaluate("[innerWidth, document.documentElement.scrollHeight]");
		const {data} = await this.call("Page.captureScreenshot",
			{captureBeyondViewport: true, clip: {x: 0, y: 0, width, height, scale: 1}});

		fs.writeFileSync(file, data, "base64");
	}
}

class Browser {
	constructor(program, profile, log) {
		this.process = spawn(program, ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
			"--disable-background-networking", "--disable-component-update", "--disable-sync",
			"--disable-dev-shm-usage", "--remote-debugging-pipe", "--user-data-dir=" + profile,
			...(process.getuid() === 0 ? ["--no-sandbox"] : []), "about:blank"],
		{stdio: ["ignore", "ignore", fs.openSync(log, "w"), "pipe", "pipe"]});
		this.events = new EventEmitter(); /* of all tabs */
		this.waiting = new Map();
		this.lastId = 0;
		this.rest = "";
		this.process.stdio[4].setEncoding("utf8").on("data", (data) => this.take(data));
	}

	take(data) {
		const messages = (this.rest + data).split("\0");

		this.rest = messages.pop();
		for (const message of messages.map((text) => JSON.parse(text))) {
			if (message.method)
				this.events.emit(message.method, message.params);
			this.waiting.get(message.id)?.(message);
			this.waiting.delete(message.id);
		}
	}

	async call(method, params = {}, sessionId = undefined) {
		const id = ++this.lastId;

		this.process.stdio[3].write(JSON.stringify({id, method, params, sessionId}) + "\0");
		const answer = await new Promise((resolve) => this.waiting.set(id, resolve));

		if (answer.error)
			throw new Error(method + ": " + answer.error.message);
		return answer.result;
	}

	async openTab() {
		const {targetId} = await this.call("Target.createTarget", {url: "about:blank"});
		const {sessionId} = await this.call("Target.attachToTarget", {targetId, flatten: true});
		const tab = new Tab(this, targetId, sessionId);

		await tab.call("Network.enable");
		await tab.call("Page.enable");
		return tab;
	}

	exit(code) {
		/* The pipes break with the browser. */
		this.process.stdio[3].on("error", () => {});
		this.process.stdio[4].on("error", () => {});
		this.process.once("exit", () => process.exit(code));
		this.process.kill("SIGKILL");
	}
}

/* Calls the async function main with a Browser, and then ends both the browser and this process. */
exports.withBrowser = (program, profile, log, main) => {
	const browser = new Browser(program, profile, log);
	const fail = (error) => {
		console.error(error);
		browser.exit(1);
	};

	browser.process.on("error", (error) => {
		console.error(error.message);
		process.exit(1);
	});
	process.on("SIGTERM", () => browser.exit(0));
	setTimeout(fail, DEADLINE_MS, "not finished after " + DEADLINE_MS + " ms");
	main(browser).then(() => browser.exit(0), fail);
};
