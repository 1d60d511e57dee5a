"""A TLS server without a graceful shutdown, and its clients, for the slow network of soak/run.

usage: tls.py serve DIRECTORY          serves on descriptor 3, with key.pem and cert.pem from DIRECTORY
       tls.py load HOST PORT RATE      opens RATE connections a second until SIGTERM, and then reports
                                       like bench/load.c

The server speaks TLS 1.2, where it is the last to send for two round trips before the first request.
"""
import asyncio
import json
import signal
import socket
import ssl
import sys

TIMEOUT_S = 60
RESPONSE = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok"


async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    await reader.readuntil(b"\r\n\r\n")
    writer.write(RESPONSE)
    writer.close()


async def serve(directory: str) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(f"{directory}/cert.pem", f"{directory}/key.pem")
    server = await asyncio.start_server(respond, sock=socket.socket(fileno=3), ssl=context)
    await server.serve_forever()


async def fetch(host: str, port: int, context: ssl.SSLContext) -> None:
    reader, writer = await asyncio.open_connection(host, port, ssl=context)
    try:
        writer.write(b"GET / HTTP/1.1\r\nHost: web\r\n\r\n")
        await reader.readexactly(len(RESPONSE))
    finally:
        writer.close()


async def send_load(host: str, port: int, rate: int) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    stopped, requests = asyncio.Event(), []
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    while not stopped.is_set():
        requests.append(asyncio.create_task(asyncio.wait_for(fetch(host, port, context), TIMEOUT_S)))
        await asyncio.sleep(1 / rate)
    errors = [repr(error) for error in await asyncio.gather(*requests, return_exceptions=True) if error]
    report = {"asked": len(requests), "per_second": rate, "hard": len(errors), "stale": 0, "errors": errors}
    print(json.dumps(report, separators=(",", ":")))


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        asyncio.run(serve(sys.argv[2]))
    else:
        asyncio.run(send_load(sys.argv[2], int(sys.argv[3]), int(sys.argv[4])))
