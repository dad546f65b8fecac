// The portal with the key of `iono`, in a browser without a wallet. It needs a devnet:
//   node portal/test/key.mjs brief
// The other parts also need storage, and a vault:
//   node portal/test/key.mjs renting|data|money
import { usePortalWithoutWallet } from "./browser.mjs";
import { compareCosts } from "./key/costs.mjs";
import { earnAndRate } from "./key/earnings.mjs";
import { tryFromOtherOrigin, tryWhatTheKeyMustNot } from "./key/guards.mjs";
import { startPortal } from "./key/iono.mjs";
import { runJobWithBucket, runJobWithFiles, stopJob } from "./key/jobs.mjs";
import { addAndRevokeStorageKey, revokeSpendingKey } from "./key/keys.mjs";
import { rentTemplate, startFromSnapshot } from "./key/leases.mjs";
import { lookAtProviders } from "./key/providers.mjs";
import { scaleAndEndService } from "./key/services.mjs";

/** Each part has a portal of its own. `data` and `money` go on where the part before them has ended. */
const PARTS = {
  brief: [rentTemplate, runJobWithFiles, tryWhatTheKeyMustNot, tryFromOtherOrigin],
  renting: [rentTemplate, runJobWithFiles, scaleAndEndService],
  data: [runJobWithBucket, stopJob, startFromSnapshot, addAndRevokeStorageKey],
  money: [
    revokeSpendingKey,
    lookAtProviders,
    tryWhatTheKeyMustNot,
    tryFromOtherOrigin,
    compareCosts,
    earnAndRate,
  ],
};
const steps = PARTS[process.argv[2]];

const server = await startPortal("--limit", "200");
try {
  await usePortalWithoutWallet(server.link, async (browser) => {
    const seconds_by_step = {};
    for (const step of steps) {
      const started = Date.now();
      await step(browser);
      seconds_by_step[step.name] = (Date.now() - started) / 1_000;
    }
    return { seconds_by_step };
  });
} finally {
  await server.stop();
}
