import com.google.gson.ToNumberPolicy;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.JSON;
import org.openapitools.client.api.JobsApi;
import org.openapitools.client.model.*;

/** Runs the jobs of the queue `mail` with the Java client of OpenAPI Generator. */
public class Worker {
    public static void main(String[] arguments) throws InterruptedException {
        var client = new ApiClient().setBasePath(System.getenv("BASE"));
        client.setBearerToken(System.getenv("KEY"));
        // The default of 10 seconds can be shorter than the wait of a claim.
        client.setReadTimeout(30_000);
        // By default, each number in a job's arguments becomes a Double, which rounds large ids.
        JSON.setGson(JSON.getGson().newBuilder().setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE).create());
        var jobs = new JobsApi(client);

        var claim = new ClaimInput().worker("mailer-" + UUID.randomUUID()).kinds(List.of("mail.welcome"))
                .waitSeconds(20L).leaseSeconds(30L);
        while (true) {
            try {
                var claimed = jobs.claimJobs("mail", claim).execute().getJobs();
                System.out.println("claimed " + claimed.size() + " jobs");
                for (var job : claimed) {
                    run(jobs, job);
                }
            } catch (ApiException error) {
                // A job whose outcome was not reported runs again when its lease has expired.
                System.out.println("cannot claim or report a job: " + error.getMessage());
                Thread.sleep(1000);
            }
        }
    }

    private static void run(JobsApi jobs, ClaimedJob job) throws ApiException {
        var failure = new FailInput().attempt(job.getAttempt()).lease(job.getLease());
        if (!job.getKind().equals("mail.welcome")) {
            jobs.failJob(job.getId(), failure.reason(FailureReason.FAILURE_REASON_UNKNOWN_KIND)).execute();
            return;
        }
        // A job that can outlast its lease must repeat this heartbeat from another thread.
        var heartbeat = new HeartbeatInput().attempt(job.getAttempt()).lease(job.getLease()).leaseSeconds(30L);
        if (jobs.extendJobLease(job.getId(), heartbeat).execute().getCancelRequested()) {
            jobs.failJob(job.getId(), failure.reason(FailureReason.FAILURE_REASON_GIVEN_BACK)).execute();
            return;
        }
        Object result;
        try {
            result = welcome((Map<?, ?>) job.getArgs());
        } catch (RuntimeException error) {
            jobs.failJob(job.getId(), failure.reason(FailureReason.FAILURE_REASON_ERROR).message(error.toString())).execute();
            return;
        }
        jobs.completeJob(job.getId(), new CompleteInput().attempt(job.getAttempt()).lease(job.getLease()).result(result)).execute();
    }

    private static Object welcome(Map<?, ?> arguments) {
        long customer = (Long) arguments.get("customer");
        System.out.println("welcome, customer " + customer);
        return Map.of("welcomed", customer);
    }
}
