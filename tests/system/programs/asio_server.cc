// An HTTP server on Asio, which adds a socket to its epoll set before it binds it: asio_server PORT
#include <asio.hpp>
#include <memory>
#include <string>
#include <unistd.h>

using asio::ip::tcp;

struct session : std::enable_shared_from_this<session> {
	tcp::socket socket;
	std::string request, response;

	explicit session(tcp::socket s) : socket(std::move(s)) {}

	void serve()
	{
		asio::async_read_until(socket, asio::dynamic_buffer(request), "\r\n\r\n",
		    [self = shared_from_this()](std::error_code error, std::size_t) {
			    if (!error)
				    self->respond();
		    });
	}

	void respond()
	{
		std::string body = "pid " + std::to_string(getpid()) + ", asio\n";

		response = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: " +
		           std::to_string(body.size()) + "\r\n\r\n" + body;
		asio::async_write(socket, asio::buffer(response),
		    [self = shared_from_this()](std::error_code, std::size_t) {});
	}
};

static void
accept_next(tcp::acceptor &acceptor)
{
	acceptor.async_accept([&acceptor](std::error_code error, tcp::socket socket) {
		if (!error)
			std::make_shared<session>(std::move(socket))->serve();
		accept_next(acceptor);
	});
}

int
main(int, char **argv)
{
	asio::io_context io;
	tcp::acceptor acceptor(io, tcp::endpoint(asio::ip::address_v4::loopback(), std::stoi(argv[1])));

	accept_next(acceptor);
	io.run();
}
