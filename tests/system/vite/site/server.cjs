/* Answers every request with the page of its own release. */
"use strict";
const page = require("node:fs").readFileSync("dist/index.html");

require("node:http").createServer((request, response) => {
	response.setHeader("Content-Type", "text/html");
	response.end(page);
}).listen(Number(process.argv[2]), "127.0.0.1");
