/*
 * A server that logs an error and answers 500, unless the file "fixed" exists. It never answers /hang,
 * crashes on /crash, and blocks its event loop on /block until the file exists.
 */
"use strict";
const fs = require("node:fs");

require("node:http").createServer((request, response) => {
	if (request.url === "/hang")
		return;
	if (request.url === "/crash")
		throw new TypeError("the basket is empty");
	while (request.url === "/block" && !fs.existsSync("fixed"))
		Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
	if (!fs.existsSync("fixed")) {
		console.error(new Error("the database is unreachable"));
		response.statusCode = 500;
	}
	response.end();
}).listen(process.env.PORT, "127.0.0.1");
