/*
 * node-sourcemap: finds the original name and position of functions in a generated file, for recorder.cjs.
 *
 * It scans the mappings of ECMA-426 once and keeps only the wanted entries, because module.SourceMap needs
 * more than ten times the size of the map.
 */
'use strict';

const {readFileSync, statSync} = require('fs');
const {fileURLToPath, pathToFileURL} = require('url');

const DIGITS = new Int8Array(128);
const [COMMA, SEMICOLON] = Buffer.from(',;');

Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/').forEach((c, i) => (DIGITS[c] = i));

/* Calls visit(line, fields, length) for each segment. The fields are absolute, and the array is reused. */
function scan(mappings, visit) {
	const fields = [0, 0, 0, 0, 0];
	let [line, length, value, scale] = [0, 0, 0, 1];

	for (let i = 0; i <= mappings.length; i++) {
		const c = i < mappings.length ? mappings.charCodeAt(i) : SEMICOLON;

		if (c === COMMA || c === SEMICOLON) {
			if (length > 0)
				visit(line, fields, length);
			length = 0;
			if (c === SEMICOLON)
				[line, fields[0]] = [line + 1, 0];
			continue;
		}
		value += (DIGITS[c] & 31) * scale;
		scale *= 32;
		if (DIGITS[c] & 32)
			continue;
		fields[length++] += value % 2 ? -(value - 1) / 2 : value / 2;
		value = 0;
		scale = 1;
	}
}

/* Gives each query the last segment of its line that begins at or before its column, as `entry`. */
function answer(map, queriesByLine, offset = {line: 0, column: 0}) {
	for (const section of map.sections ?? [])
		answer(section.map, queriesByLine, section.offset);
	scan(map.mappings ?? '', (line, fields, length) => {
		const queries = queriesByLine.get(line + offset.line);
		const column = fields[0] + (line === 0 ? offset.column : 0);

		if (!queries)
			return;
		for (const query of queries)
			if (column <= query.column)
				query.entry = {map, column, fields: fields.slice(0, length)};
	});
}

/* A file that has changed since the start may not be what is running. */
function readUnchanged(path, encoding) {
	const status = statSync(path);

	if (!status.isFile() || status.mtimeMs > Date.now() - process.uptime() * 1000)
		throw new Error(`${path} has changed`);
	return readFileSync(path, encoding);
}

/* Returns {map, base, text}, or null if the file has no map. */
function load(file) {
	const text = readUnchanged(file, 'utf8');
	const comment = text.slice(text.lastIndexOf('sourceMappingURL='));
	const [, name] = /^sourceMappingURL=(\S+)(?:\s*\/\/[#@].*)*\s*$/.exec(comment) ?? [];
	const own = pathToFileURL(file);

	/* A loader such as tsx compiles in memory, and registers the map with Node.js. */
	if (!name) {
		const map = require('module').findSourceMap(file)?.payload;

		return map ? {map, base: own, text: ''} : null;
	}
	if (name.startsWith('data:'))
		return {map: JSON.parse(Buffer.from(name.slice(name.indexOf(',') + 1), 'base64')), base: own, text};
	const base = new URL(name, own);

	return {map: JSON.parse(readUnchanged(base, 'utf8')), base, text};
}

/* A bundler's own URLs, such as webpack://shop/./src/app.ts, become relative paths. */
function pathOf({map, fields}, base) {
	const root = map.sourceRoot ? map.sourceRoot.replace(/\/?$/, '/') : '';
	const url = new URL(root + map.sources[fields[1]], base);

	return url.protocol === 'file:' ? fileURLToPath(url) : decodeURIComponent(url.pathname).replace(/^\/+/, '');
}

/* The segment before the parameters has the original name only if the generated name is there. */
function nameOf(place, entry, line) {
	const generated = place.function.split(/[. ]/).pop();
	const [word] = /^[\w$]*/.exec(line?.slice(entry?.column, place.column) ?? '');

	return entry?.fields.length === 5 && word === generated ? entry.map.names[entry.fields[4]] : place.function;
}

/* Takes the places {function, line, column} of one file, counted from 0 as V8 does. Returns {function, file, line}
 * for each, or undefined where it has no origin. Throws if the map cannot be read. */
exports.translate = (file, places) => {
	const source = load(file);
	const pairs = places.map(({column}) => [{column}, {column: column - 1}]);
	const queriesByLine = new Map(places.map(({line}) => [line, []]));

	if (!source)
		return [];
	places.forEach(({line}, i) => queriesByLine.get(line).push(...pairs[i]));
	answer(source.map, queriesByLine);
	const lines = source.text.split('\n', Math.max(...queriesByLine.keys()) + 1);

	return pairs.map(([{entry}, before], i) => entry?.fields.length >= 4 ? {
		function: nameOf(places[i], before.entry, lines[places[i].line]),
		file: pathOf(entry, source.base),
		line: entry.fields[2],
	} : undefined);
};
