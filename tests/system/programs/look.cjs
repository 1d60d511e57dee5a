/*
 * look.cjs CHROMIUM URL DIR PROFILE: looks at a page at three sizes, by day and by night, and keeps a
 * picture of each in DIR. Prints as JSON what was seen: the visible text, what should not be there, and whether
 * an app keeps the focus when it gets another place and the tab of a hidden page follows the state.
 * With SIZES=phone,desktop it only looks at those sizes, by day.
 */
"use strict";
const path = require("node:path");
const {withBrowser} = require("./devtools.cjs");

const [chromium, url, directory, profile] = process.argv.slice(2);
const SIZES = [["phone", 390, 844], ["tablet", 820, 1180], ["desktop", 1440, 900]];
const only = process.env.SIZES;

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
			Object.assign(app, {state: "ready", crashed_ms_ago: undefined});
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

async function look(browser, name, width, height, scheme) {
	const tab = await browser.openTab();
	let seen = null;

	await tab.resize(width, height);
	await tab.call("Emulation.setEmulatedMedia", {features: [{name: "prefers-color-scheme", value: scheme}]});
	await tab.call("Page.navigate", {url});
	while (!seen) {
		await new Promise((resolve) => setTimeout(resolve, 100));
		seen = await tab.evaluate(SEEN);
	}
	await tab.savePicture(path.join(directory, "page-" + name + "-" + scheme + ".png"));
	const keepsFocus = !only && await tab.evaluate(KEEPS_FOCUS);
	const followsHidden = !only && await tab.evaluate(FOLLOWS_HIDDEN);

	await tab.close();
	return {name, scheme, fits: seen.width <= width, keepsFocus, followsHidden, ...seen};
}

async function main(browser) {
	const views = [], requests = new Set();

	browser.events.on("Network.requestWillBeSent", ({request}) => requests.add(request.url));
	for (const [name, width, height] of SIZES.filter(([size]) => !only || only.includes(size)))
		for (const scheme of only ? ["light"] : ["light", "dark"])
			views.push(await look(browser, name, width, height, scheme));
	console.log(JSON.stringify({views, elsewhere: [...requests].filter((one) =>
		!one.startsWith(url) && !one.startsWith("data:") && one !== "about:blank")}));
}

withBrowser(chromium, profile, path.join(directory, "chromium.log"), main);
