/* Compares node-sourcemap.cjs with module.SourceMap on seeded random maps, and tries the forms that bundlers write.
 * Usage: node sourcemap.test.cjs MODULE DIRECTORY */
'use strict';

const assert = require('assert');
const fs = require('fs');
const {SourceMap} = require('module');

const {translate} = require(process.argv[2]);
const directory = process.argv[3];
const file = `${directory}/out.js`;
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
let state = 1;

function random(limit) {
	state = state * 48271 % 2147483647;
	return state % limit;
}

function encodeNumber(number) {
	let text = '';

	for (let rest = Math.abs(number) * 2 + (number < 0); !text || rest > 0; rest >>= 5)
		text += ALPHABET[rest & 31 | (rest > 31 ? 32 : 0)];
	return text;
}

/* Takes the absolute segments of each line. */
function encode(lines) {
	const last = [0, 0, 0, 0, 0];
	const encodeField = (value, i) => encodeNumber(-last[i] + (last[i] = value));

	return lines.map((segments) => {
		last[0] = 0;
		return segments.map((fields) => fields.map(encodeField).join('')).join();
	}).join(';');
}

function writeOld(path, text) {
	fs.writeFileSync(path, text);
	fs.utimesSync(path, 1, 1);
}

function install(code, map, isInline) {
	const json = JSON.stringify({version: 3, names: [], ...map});
	const url = isInline ? `data:application/json;base64,${Buffer.from(json).toString('base64')}` : 'out.js.map';

	writeOld(file, `${code}\n//# sourceMappingURL=${url}\n`);
	writeOld(`${file}.map`, json);
}

for (let round = 0; round < 200; round++) {
	const lines = Array.from({length: 1 + random(6)}, () => Array.from({length: 1 + random(30)},
		(_, i) => [i && i * 50 + random(50), random(3), random(100000), random(200), 0].slice(0, 4 + random(2))));
	const map = {version: 3, sources: ['a.ts', 'b.ts', 'c.ts'], names: ['x'], mappings: encode(lines)};
	const places = Array.from({length: 10}, () => ({function: 'f', line: random(lines.length), column: random(1600)}));
	const reference = new SourceMap(map);

	install('', map, round % 2);
	assert.deepStrictEqual(translate(file, places), places.map(({line, column}) => {
		const entry = reference.findEntry(line, column);

		return {function: 'f', file: `${directory}/${entry.originalSource}`, line: entry.originalLine};
	}), `round ${round}`);
}

const minified = 'function a(){}run(()=>{})';
const places = [{function: 'a', line: 0, column: 10}, {function: '', line: 0, column: 18}];
const map = {sources: ['webpack://shop/./src/cart.ts'], names: ['addToCart', 'runLater'],
	mappings: encode([[[0, 0, 4, 0], [9, 0, 4, 9, 0], [10, 0, 4, 18], [14, 0, 8, 0, 1], [18, 0, 8, 9]]])};
const expected = [{function: 'addToCart', file: 'src/cart.ts', line: 4}, {function: '', file: 'src/cart.ts', line: 8}];

install(minified, map);
assert.deepStrictEqual(translate(file, places), expected);

install(`\n   ${minified}`, {sections: [{offset: {line: 1, column: 3}, map}]});
assert.deepStrictEqual(translate(file, places.map((p) => ({...p, line: 1, column: p.column + 3}))), expected);

fs.writeFileSync(file, minified);
assert.throws(() => translate(file, places), /has changed/);
writeOld(file, minified);
assert.deepStrictEqual(translate(file, places), []);
