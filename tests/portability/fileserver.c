/*
 * fileserver PORT: binds its own port on the loopback address, and answers "GET PATH" with that file or with the
 * error from opening it. It needs only the C library, so that it can be built for any system under test.
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static void
answer(int client)
{
	char text[4096] = "", path[256];
	ssize_t len;
	int file;

	if (read(client, text, sizeof(text) - 1) <= 0 || sscanf(text, "GET %255s", path) != 1)
		return;
	file = open(path, O_RDONLY | O_CLOEXEC);
	if (file < 0) {
		(void)dprintf(client, "HTTP/1.0 403 %s\r\n\r\n", strerror(errno));
		return;
	}
	(void)dprintf(client, "HTTP/1.0 200 OK\r\n\r\n");
	while ((len = read(file, text, sizeof(text))) > 0)
		if (write(client, text, (size_t)len) != len)
			break;
	(void)close(file);
}

int
main(int argc, char **argv)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	int listener, on = 1;

	if (argc != 2)
		return 64;
	at.sin_port = htons((uint16_t)strtoul(argv[1], NULL, 10));
	(void)signal(SIGPIPE, SIG_IGN);
	listener = socket(AF_INET, SOCK_STREAM, 0);
	if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    bind(listener, (struct sockaddr *)&at, sizeof(at)) < 0 || listen(listener, 64) < 0) {
		perror("fileserver");
		(void)close(listener);
		return 1;
	}
	for (;;) {
		int client = accept(listener, NULL, NULL);

		if (client < 0)
			continue;
		answer(client);
		(void)close(client);
	}
}
