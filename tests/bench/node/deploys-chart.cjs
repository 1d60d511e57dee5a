// deploys-chart: draws the requests that deploys.cjs has recorded, one pixel for each. The picture has its own
// background, so that it is legible on light and dark pages.
'use strict';

const LEFT = 116, RIGHT = 116, TOP = 38, BOTTOM = 30;
const ROW_HEIGHT = 36, BAR_HEIGHT = 26, LEGEND_WIDTH = 196;
const INK = '#1f2328';
const ANSWERS = [
	{answer: 'first', color: '#b6d7f2', label: 'first release answers'},
	{answer: 'good', color: '#4f9bdb', label: 'good release answers'},
	{answer: 'failed', color: '#b3151f', label: 'request fails'},
];

function drawText(x, y, words, attributes = '') {
	return `<text x="${x}" y="${y}" ${attributes}>${words}</text>`;
}

// A run of equal answers is one rectangle, or a scaled picture would show seams.
function drawBar(requests, y) {
	const shapes = [];
	let from = 0;

	requests.forEach(({answer}, i) => {
		if (i + 1 < requests.length && requests[i + 1].answer === answer)
			return;
		const {color} = ANSWERS.find((kind) => kind.answer === answer);

		shapes.push(`<rect x="${LEFT + from}" y="${y}" width="${i + 1 - from}" height="${BAR_HEIGHT}" fill="${color}"/>`);
		from = i + 1;
	});
	return shapes;
}

function describeOutcome({requests}) {
	return requests.at(-1).answer === 'failed' ? 'site is down' : 'still serving';
}

function drawRow(row, index) {
	const y = TOP + ROW_HEIGHT * index;

	return [
		drawText(LEFT - 10, y + 18, row.name, 'text-anchor="end" font-weight="bold"'),
		...drawBar(row.requests, y),
		drawText(LEFT + row.requests.length + 10, y + 18, describeOutcome(row), 'font-weight="bold"'),
	];
}

function drawMarker(x, bottom, words) {
	return [`<path d="M${x} 14V${bottom - 6}" stroke="${INK}" stroke-dasharray="3"/>`, drawText(x + 6, 26, words)];
}

function drawLegend(y) {
	return ANSWERS.flatMap(({color, label}, i) => [
		`<rect x="${LEFT + LEGEND_WIDTH * i}" y="${y - 11}" width="12" height="12" fill="${color}"/>`,
		drawText(LEFT + LEGEND_WIDTH * i + 18, y, label),
	]);
}

// Returns an SVG document. Each row has a name, and a request for each step of the plan.
exports.drawChart = (plan, rows) => {
	const toX = (ms) => LEFT + ms / plan.stepMs;
	const bottom = TOP + ROW_HEIGHT * rows.length;
	const width = toX(plan.endMs) + RIGHT, height = bottom + BOTTOM;

	return [
		`<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`,
		`\tfont-family="Arial, Helvetica, sans-serif" font-size="14" fill="${INK}">`,
		`<title>${rows.map((row) => `${row.name}: ${describeOutcome(row)}`).join('; ')}</title>`,
		`<rect x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="6" fill="#fff" stroke="#d1d9e0"/>`,
		...rows.flatMap(drawRow),
		...drawMarker(toX(plan.goodMs), bottom, 'deploy a good release'),
		...drawMarker(toX(plan.brokenMs), bottom, 'deploy a release that cannot start'),
		...drawLegend(bottom + 16),
		drawText(toX(plan.endMs), bottom + 16, `${plan.endMs / 1000} s`, 'text-anchor="end" fill="#59636e"'),
		'</svg>\n',
	].join('\n');
};
