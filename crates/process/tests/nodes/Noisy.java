import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Set;

/** Answers each connection with text that varies between runs on Linux. */
public class Noisy {
    public static void main(String[] arguments) throws Exception {
        ServerSocket server = new ServerSocket(7000);
        while (true) {
            try (Socket connection = server.accept()) {
                System.gc();
                Object noise = List.of(Math.random(), System.nanoTime(), Set.of(1, 2, 3), new Object());
                connection.getOutputStream().write(noise.toString().getBytes());
            }
        }
    }
}
