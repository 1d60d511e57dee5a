import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;

/** A server that stops accepting after a connection sends anything. */
public class Hang {
    static void spin() {
        while (true) {
            Thread.onSpinWait();
        }
    }

    public static void main(String[] args) throws Exception {
        int port = Integer.parseInt(System.getenv("PORT"));
        ServerSocket server = new ServerSocket(port, 50, InetAddress.getLoopbackAddress());
        java.io.File.createTempFile("hang", null).deleteOnExit();
        while (true) {
            try (Socket client = server.accept()) {
                if (client.getInputStream().read() >= 0) {
                    spin();
                }
            }
        }
    }
}
