/*
 * A page with parts that it loads only on demand. The top page also keeps visiting the site in frames, and leaves one
 * frame of each version open. The test writes version.js and the parts.
 */
/* global document, window */
import version from "./version.js";

const PAUSE_MS = 200;
const parts = import.meta.glob("./part*.js", {import: "default"});
const report = window.top.report ??= {pages: {}, visits: [], failures: []};

/* Resolves to true if that part has loaded, and belongs to this page's version. */
const load = (number) => parts[`./part${number}.js`]().then((of) => of === version, () => false);

function visit() {
	const frame = document.body.appendChild(document.createElement("iframe"));

	return new Promise((resolve) => {
		frame.addEventListener("load", () => resolve(frame));
		frame.src = "/?" + report.visits.length;
	});
}

async function keepVisiting() {
	for (;;) {
		const frame = await visit(), page = frame.contentWindow.page;

		if (!await page?.load(0)) {
			report.failures.push(`visit ${report.visits.length} to version ${page?.version}`);
		}
		report.visits.push(page?.version);
		if (page && !report.pages[page.version]) {
			report.pages[page.version] = page;
		} else {
			frame.remove();
		}
		document.title = JSON.stringify([report.failures, report.loaded, report.visits.slice(-5)]);
		await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
	}
}

window.page = {version, load};
if (window === window.top) {
	report.pages[version] = window.page;
	/* Has each open page load that part, and then sets report.loaded to the versions that could. */
	window.loadEverywhere = async (number) => {
		const pages = Object.values(report.pages);
		const results = await Promise.all(pages.map((page) => page.load(number)));

		report.loaded = `part ${number}: ` + pages.filter((_, i) => results[i]).map((page) => page.version);
	};
	keepVisiting();
}
