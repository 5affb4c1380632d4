import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.LinkedList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.FileHandler;
import java.util.logging.Logger;

/** A client of the catalog with three faults. Arguments: its port, and the URL of a product. */
public class Storefront {
    static final Logger LOG = Logger.getLogger("storefront");
    static final List<Object> CARTS = new LinkedList<>();
    static volatile int logLines = 1;
    static volatile byte[] page;

    public static void main(String[] arguments) throws IOException {
        LOG.setUseParentHandlers(false);
        LOG.addHandler(new FileHandler("storefront.log", 10_000_000, 1));
        for (int n = 0; n < 1_000_000; n++) CARTS.add(new Object());
        System.gc();
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])), 256);
        server.setExecutor(Executors.newFixedThreadPool(32));
        server.createContext("/page", exchange -> render(exchange, URI.create(arguments[1])));
        server.createContext("/fault", exchange -> {
            var fault = exchange.getRequestURI().getQuery();
            new Thread(() -> inject(fault)).start();
            respond(exchange, new byte[1]);
        });
        server.start();
        System.out.println("listening");
    }

    static void render(HttpExchange exchange, URI product) throws IOException {
        try (var body = product.toURL().openStream()) {
            var json = body.readAllBytes();
            for (int n = 0; n < 20; n++) page = new byte[100_000];
            for (int n = 0; n < logLines; n++) LOG.info("rendered block " + n);
            LockSupport.parkNanos(20_000_000);
            respond(exchange, json);
        }
    }

    static void respond(HttpExchange exchange, byte[] body) throws IOException {
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    static void inject(String fault) {
        var heap = Runtime.getRuntime();
        switch (fault) {
            case "log-storm" -> logLines = 2_000;
            case "memory-pressure" -> {
                System.gc();
                // The leak leaves about 20 MB.
                for (long free = heap.freeMemory(); free > 20_000_000; free -= 100_000) CARTS.add(new byte[100_000]);
            }
            default -> {
                while (true) {
                    System.gc();
                    LockSupport.parkNanos(60_000_000);
                }
            }
        }
    }
}
