import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.election.LeaderKey;
import io.etcd.jetcd.election.LeaderResponse;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.io.File;
import java.util.Map;
import java.util.Scanner;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeoutException;

/** Executes one command of jetcd for each line of the input. See foreignClient in libraries_test.go. */
public class Jetcd implements Election.Listener {
    private static final int TIMEOUT_SECONDS = 30;

    private final Client client = connect();
    private final BlockingQueue<String> observed = new LinkedBlockingQueue<>();
    private final long lease;
    private ByteSequence lockKey;
    private LeaderKey leaderKey;

    private Jetcd() throws Exception {
        lease = client.getLeaseClient().grant(30).get().getID();
        client.getLeaseClient().keepAlive(lease, Observers.<LeaseKeepAliveResponse>builder().build());
    }

    private static Client connect() throws Exception {
        Map<String, String> env = System.getenv();
        ClientBuilder builder = Client.builder().endpoints(env.get("ETCD_URLS").split(","));
        if (!env.get("ETCD_CA").isEmpty()) {
            builder.sslContext(tls -> tls.trustManager(new File(env.get("ETCD_CA"))));
        }
        if (!env.get("ETCD_USER").isEmpty()) {
            builder.user(bytes(env.get("ETCD_USER"))).password(bytes(env.get("ETCD_PASSWORD")));
        }
        return builder.build();
    }

    private static ByteSequence bytes(String text) {
        return ByteSequence.from(text, UTF_8);
    }

    private String execute(String[] words) throws Exception {
        Election election = client.getElectionClient();
        switch (words[0]) {
            case "lock":
                lockKey = client.getLockClient().lock(bytes(words[1]), lease).get().getKey();
                return "ok";
            case "unlock":
                client.getLockClient().unlock(lockKey).get();
                return "ok";
            case "campaign":
                leaderKey = election.campaign(bytes(words[1]), lease, bytes(words[2])).get().getLeader();
                return "ok";
            case "proclaim":
                election.proclaim(leaderKey, bytes(words[1])).get();
                return "ok";
            case "resign":
                election.resign(leaderKey).get();
                return "ok";
            case "leader":
                return election.leader(bytes(words[1])).get().getKv().getValue().toString(UTF_8);
            case "observe":
                election.observe(bytes(words[1]), this);
                return "ok";
            case "next-observed":
                return observed.take();
            case "put":
                client.getKVClient().put(bytes(words[1]), bytes("v")).get(TIMEOUT_SECONDS, SECONDS);
                return "ok";
            case "keep-alive":
                client.getLeaseClient().keepAliveOnce(lease).get(TIMEOUT_SECONDS, SECONDS);
                return "ok";
            case "watch":
                return watch(Integer.parseInt(words[1]));
            default:
                throw new IllegalArgumentException("unknown command " + words[0]);
        }
    }

    /** Starts watchers, and returns how many had each outcome, as in "{RESOURCE_EXHAUSTED=2, created=8}". */
    private String watch(int count) throws InterruptedException {
        BlockingQueue<String> outcomes = new LinkedBlockingQueue<>();
        WatchOption option = WatchOption.builder().withCreateNotify(true).build();
        for (int i = 0; i < count; i++) {
            client.getWatchClient().watch(bytes("watched/" + i), option,
                    response -> outcomes.add("created"),
                    error -> outcomes.add(error instanceof EtcdException e ? e.getErrorCode().name() : error.toString()));
        }
        Map<String, Integer> counts = new TreeMap<>();
        for (int waiting = count; waiting > 0; waiting--) {
            String outcome = outcomes.poll(TIMEOUT_SECONDS, SECONDS);
            if (outcome == null) {
                counts.put("no response", waiting);
                break;
            }
            counts.merge(outcome, 1, Integer::sum);
        }
        return counts.toString();
    }

    @Override
    public void onNext(LeaderResponse response) {
        observed.add(response.getKv().getValue().toString(UTF_8));
    }

    @Override
    public void onError(Throwable error) {
        observed.add("error " + error);
    }

    @Override
    public void onCompleted() {
        observed.add("error the stream has ended");
    }

    public static void main(String[] args) throws Exception {
        Jetcd jetcd = new Jetcd();
        Scanner input = new Scanner(System.in, UTF_8);
        while (input.hasNextLine()) {
            try {
                System.out.println(jetcd.execute(input.nextLine().split(" ")));
            } catch (ExecutionException e) {
                System.out.println("error " + e.getCause());
            } catch (TimeoutException e) {
                System.out.println("error " + e);
            }
        }
        System.exit(0);
    }
}
