import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Adjusts the stock of one SKU safely, with concurrent writers and lost connections.
 *
 * <pre>
 * java -cp postgresql.jar Adjust.java --url jdbc:postgresql://HOST/DATABASE?user=USER --sku SKU --delta N --times K
 *     [--mode optimistic|pessimistic] [--deadline-ms 5000] [--reason TEXT]
 * </pre>
 *
 * Needs Java 17 and PostgreSQL's JDBC driver. The last line of the output is a summary:
 * {"applied":K,"retries":R}. Exit status:
 *
 * <ul>
 *   <li>0: all adjustments were applied;
 *   <li>1: an adjustment was refused and changed nothing: the SKU is missing, or too few units are on hand;
 *   <li>2: the arguments are invalid;
 *   <li>3: an adjustment failed or reached its deadline, and changed nothing;
 *   <li>4: the result of the last adjustment is unknown.
 * </ul>
 */
public final class Adjust {
    static final String READ = "SELECT on_hand, reserved, version FROM stanchion_stock.stock WHERE sku = ?";

    /** For several rows, add ORDER BY sku: writers that lock in the same order cannot deadlock. */
    static final String LOCK = READ + " FOR UPDATE";

    /** Compares the version: other writers may have changed the quantity and changed it back. */
    static final String UPDATE = """
            UPDATE stanchion_stock.stock
            SET on_hand = on_hand + ?, version = version + 1, updated_at = clock_timestamp()
            WHERE sku = ? AND version = ?""";

    /** Copies the version and the time from the row, which is locked since the UPDATE. */
    static final String RECORD = """
            INSERT INTO stanchion_stock.stock_movements
                (sku, version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at)
            SELECT sku, version, 'adjusted', ?, 0, NULL, ?, updated_at
            FROM stanchion_stock.stock WHERE sku = ?""";

    /** Consumers of the change feed learn of the change from this row. */
    static final String ANNOUNCE = """
            INSERT INTO stanchion_store.feed (topic, key, version, kind, state)
            SELECT 'stock', sku, version, 'updated', stanchion_stock.level(stock)
            FROM stanchion_stock.stock WHERE sku = ?""";

    static final String FIND = "SELECT reason FROM stanchion_stock.stock_movements WHERE sku = ? AND version = ?";

    /** Transient errors: serialization failure, deadlock, lock timeout. */
    static final Set<String> TRANSIENT = Set.of("40001", "40P01", "55P03");

    static final String CHECK_VIOLATION = "23514";

    static final long FIRST_PAUSE_MS = 2;
    static final long LONGEST_PAUSE_MS = 100;
    static final long LOCK_TIMEOUT_MS = 1000;
    /** Time after the deadline in which the last statement can still report its result. */
    static final long GRACE_MS = 250;
    static final String CONNECT_TIMEOUT_S = "5";
    /** Longer than the lock timeout, so that only a dead connection reaches it. */
    static final String SOCKET_TIMEOUT_S = "10";

    enum Mode { OPTIMISTIC, PESSIMISTIC }

    /** The reason contains a unique token, which identifies the movement. */
    record Adjustment(String sku, long delta, String reason) {}

    record Stock(long onHand, long reserved, long version) {}

    /** The adjustment is invalid. A retry would fail, too. */
    static final class Refused extends Exception {
        Refused(String message) {
            super(message);
        }
    }

    /** The row has changed since it was read, or the attempt was too slow. */
    static final class Conflict extends Exception {
        Conflict(String message) {
            super(message);
        }
    }

    /** The commit has no response. If it succeeded, the movement has this version. */
    static final class OutcomeUnknown extends Exception {
        final long version;

        OutcomeUnknown(long version, SQLException cause) {
            super(cause.getMessage(), cause);
            this.version = version;
        }
    }

    /** The adjustment was not applied, or its result is unknown. */
    static final class GaveUp extends Exception {
        final boolean inDoubt;

        GaveUp(Adjustment adjustment, Long doubt, String why, Exception cause) {
            super("the adjustment " + (doubt == null ? "is not applied" : "may be applied, as version " + doubt)
                    + ": " + adjustment.reason() + ": " + why + cause.getMessage(), cause);
            inDoubt = doubt != null;
        }
    }

    private final String url;
    private final Mode mode;
    private Connection connection;
    private long deadlineNanos;
    private volatile long retries;
    /** The written version, once only the commit is missing. */
    private volatile Long committing;
    /** The version of an earlier commit without a response. */
    private volatile Long doubt;

    Adjust(String url, Mode mode) {
        this.url = url;
        this.mode = mode;
    }

    private void connect() throws SQLException {
        Properties properties = new Properties();
        properties.setProperty("connectTimeout", CONNECT_TIMEOUT_S);
        properties.setProperty("socketTimeout", SOCKET_TIMEOUT_S);
        // Behind PgBouncer the next transaction can have another server connection, which lacks the prepared statements.
        properties.setProperty("prepareThreshold", "0");
        // With autocommit, only an explicit call opens a transaction.
        connection = DriverManager.getConnection(url, properties);
    }

    /**
     * Applies the adjustment exactly once. After GaveUp this object must not be used again.
     *
     * <p>A thread does the work, because no timeout of the database ends a call on a silent network.
     */
    void adjust(Adjustment adjustment, long deadlineMs) throws Refused, GaveUp, InterruptedException {
        deadlineNanos = System.nanoTime() + deadlineMs * 1_000_000;
        committing = null;
        doubt = null;
        FutureTask<Void> work = new FutureTask<>(() -> {
            retry(adjustment);
            return null;
        });
        Thread thread = new Thread(work);
        thread.setDaemon(true);
        thread.start();
        try {
            work.get(deadlineMs + GRACE_MS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException silence) {
            throw gaveUp(adjustment, new TimeoutException("deadline passed without a response"));
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof Refused refused) {
                throw refused;
            }
            throw failure.getCause() instanceof GaveUp gaveUp ? gaveUp : gaveUp(adjustment, failure);
        }
    }

    private GaveUp gaveUp(Adjustment adjustment, Exception cause) {
        Long version = committing;
        return new GaveUp(adjustment, version != null ? version : doubt, "", cause);
    }

    private void retry(Adjustment adjustment) throws SQLException, Refused, GaveUp, InterruptedException {
        if (connection == null) {
            connect();
        }
        for (int attempt = 0; ; attempt++) {
            Exception cause;
            try {
                if (connection.isClosed()) {
                    connect();
                }
                if (doubt != null && isRecorded(adjustment, doubt)) {
                    return;
                }
                doubt = null;
                attempt(adjustment);
                return;
            } catch (OutcomeUnknown unknown) {
                doubt = unknown.version;
                cause = unknown;
            } catch (Conflict conflict) {
                cause = conflict;
            } catch (SQLException error) {
                if (CHECK_VIOLATION.equals(error.getSQLState())) {
                    throw new Refused(error.getMessage());
                }
                if (!isTransient(error) && !isLost()) {
                    throw new GaveUp(adjustment, doubt, "", error);
                }
                cause = error;
            }
            if (leftMs() == 0) {
                throw new GaveUp(adjustment, doubt, "deadline passed after: ", cause);
            }
            retries++;
            Thread.sleep(Math.min(pauseMs(attempt), leftMs()));
        }
    }

    private void attempt(Adjustment adjustment) throws SQLException, Refused, Conflict, OutcomeUnknown {
        if (mode == Mode.OPTIMISTIC) {
            Stock row = read(READ, adjustment);
            // The decision may take a long time here, because there is no open transaction.
            check(row, adjustment);
            inTransaction(() -> write(row, adjustment));
        } else {
            inTransaction(() -> {
                Stock row = read(LOCK, adjustment);
                // Other writers wait from here to the commit: no network call, no user code.
                check(row, adjustment);
                return write(row, adjustment);
            });
        }
    }

    interface Work<T> {
        T run() throws SQLException, Refused, Conflict;
    }

    private <T> T inTransaction(Work<T> work) throws SQLException, Refused, Conflict, OutcomeUnknown {
        committing = null;
        connection.setAutoCommit(false);
        try {
            // The timeout is for UPDATE and FOR UPDATE. 0 would disable it.
            long limitMs = Math.max(1, Math.min(LOCK_TIMEOUT_MS, leftMs()));
            try (Statement statement = connection.createStatement()) {
                // Under READ COMMITTED each statement sees all transactions that were committed before it began.
                // setTransactionIsolation would change the session, which a pooler shares with other clients.
                statement.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
                statement.execute("SET LOCAL lock_timeout = " + limitMs);
            }
            T result = work.run();
            connection.commit();
            return result;
        } catch (SQLException error) {
            // A connection that is lost before the commit causes a rollback. After it, the result is unknown.
            if (committing != null && !isTransient(error)) {
                throw new OutcomeUnknown(committing, error);
            }
            throw error;
        } finally {
            end();
        }
    }

    /** Rolls back, if there is no commit yet. It ignores errors, because they must not hide the success of a commit. */
    private void end() {
        try {
            connection.rollback();
            connection.setAutoCommit(true);
        } catch (SQLException lost) {
            discard();
        }
    }

    private void discard() {
        try {
            connection.close();
        } catch (SQLException alreadyGone) {
            // The driver has marked the connection as closed.
        }
    }

    private Stock read(String sql, Adjustment adjustment) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            statement.setString(1, adjustment.sku());
            ResultSet rows = statement.executeQuery();
            return rows.next() ? new Stock(rows.getLong(1), rows.getLong(2), rows.getLong(3)) : null;
        }
    }

    /** Changes the row and adds the movement, as the last step of a transaction. */
    private Void write(Stock row, Adjustment adjustment) throws SQLException, Conflict {
        try (PreparedStatement update = connection.prepareStatement(UPDATE)) {
            update.setLong(1, adjustment.delta());
            update.setString(2, adjustment.sku());
            update.setLong(3, row.version());
            if (update.executeUpdate() == 0) {
                throw new Conflict("version " + row.version() + " has been replaced");
            }
        }
        try (PreparedStatement insert = connection.prepareStatement(RECORD)) {
            insert.setLong(1, adjustment.delta());
            insert.setString(2, adjustment.reason());
            insert.setString(3, adjustment.sku());
            insert.executeUpdate();
        }
        try (PreparedStatement announce = connection.prepareStatement(ANNOUNCE)) {
            announce.setString(1, adjustment.sku());
            announce.executeUpdate();
        }
        // Only the commit can fail now.
        committing = row.version() + 1;
        // After the deadline the caller may already have reported that nothing was changed.
        if (leftMs() == 0) {
            committing = null;
            throw new Conflict("no time is left for the commit");
        }
        return null;
    }

    /**
     * Whether a commit with an unknown result succeeded.
     *
     * <p>The unknown transaction holds the row lock until it ends. The lookup needs the lock, because a SELECT without it
     * could run before the commit.
     */
    private boolean isRecorded(Adjustment adjustment, long version)
            throws SQLException, Refused, Conflict, OutcomeUnknown {
        return inTransaction(() -> {
            read(LOCK, adjustment);
            try (PreparedStatement statement = connection.prepareStatement(FIND)) {
                statement.setString(1, adjustment.sku());
                statement.setLong(2, version);
                ResultSet rows = statement.executeQuery();
                return rows.next() && adjustment.reason().equals(rows.getString(1));
            }
        });
    }

    private boolean isTransient(SQLException error) {
        return error.getSQLState() != null && TRANSIENT.contains(error.getSQLState());
    }

    private boolean isLost() {
        try {
            return connection.isClosed();
        } catch (SQLException error) {
            return true;
        }
    }

    private long leftMs() {
        return Math.max(0, (deadlineNanos - System.nanoTime()) / 1_000_000);
    }

    static void check(Stock row, Adjustment adjustment) throws Refused {
        if (row == null) {
            throw new Refused("the SKU " + adjustment.sku() + " does not exist");
        }
        long onHand = row.onHand() + adjustment.delta();
        // After backorders, even a delivery can leave fewer units than are reserved.
        if (adjustment.delta() < 0 && onHand < row.reserved()) {
            throw new Refused(String.format("%+d would leave %d of %s on hand, and %d are reserved",
                    adjustment.delta(), onHand, adjustment.sku(), row.reserved()));
        }
    }

    /** Exponential backoff with full jitter, so that conflicting writers do not collide again. */
    static long pauseMs(int attempt) {
        long longest = Math.min(LONGEST_PAUSE_MS, FIRST_PAUSE_MS << Math.min(attempt, 16));
        return ThreadLocalRandom.current().nextLong(longest + 1);
    }

    record Options(String url, String sku, long delta, int times, Mode mode, long deadlineMs, String reason) {
        static final Set<String> NAMES =
                Set.of("--url", "--sku", "--delta", "--times", "--mode", "--deadline-ms", "--reason");

        static Options parse(String[] words) {
            Map<String, String> given = new HashMap<>();
            for (int i = 0; i < words.length; i += 2) {
                if (!NAMES.contains(words[i]) || i + 1 == words.length) {
                    throw new IllegalArgumentException("unknown option or missing value: " + words[i]);
                }
                given.put(words[i], words[i + 1]);
            }
            Options options = new Options(
                    required(given, "--url"),
                    required(given, "--sku"),
                    Long.parseLong(required(given, "--delta")),
                    Integer.parseInt(required(given, "--times")),
                    Mode.valueOf(given.getOrDefault("--mode", "optimistic").toUpperCase(Locale.ROOT)),
                    Long.parseLong(given.getOrDefault("--deadline-ms", "5000")),
                    given.getOrDefault("--reason", "adjusted by example"));
            options.validate();
            return options;
        }

        static String required(Map<String, String> given, String name) {
            if (!given.containsKey(name)) {
                throw new IllegalArgumentException(name + " is missing");
            }
            return given.get(name);
        }

        void validate() {
            if (delta == 0 || times < 1 || deadlineMs < 1) {
                throw new IllegalArgumentException(
                        "--delta must not be 0, --times and --deadline-ms must be positive");
            }
            // The limit of the database is 200 characters, including the token.
            if (reason.length() > 150) {
                throw new IllegalArgumentException("--reason takes at most 150 characters");
            }
        }
    }

    static int run(Options options) throws InterruptedException {
        int applied = 0;
        int status = 0;
        Adjust ledger = new Adjust(options.url(), options.mode());
        try {
            for (; applied < options.times(); applied++) {
                String reason = options.reason() + " [" + UUID.randomUUID() + "]";
                ledger.adjust(new Adjustment(options.sku(), options.delta(), reason), options.deadlineMs());
            }
        } catch (Refused refused) {
            System.err.println("refused: " + refused.getMessage());
            status = 1;
        } catch (GaveUp failure) {
            System.err.println("failed: " + failure.getMessage());
            status = failure.inDoubt ? 4 : 3;
        }
        System.out.printf("{\"applied\":%d,\"retries\":%d}%n", applied, ledger.retries);
        return status;
    }

    public static void main(String[] words) throws InterruptedException {
        Options options;
        try {
            options = Options.parse(words);
        } catch (IllegalArgumentException error) {
            System.err.println("usage: " + error.getMessage());
            System.exit(2);
            return;
        }
        System.exit(run(options));
    }
}
