// The portal with the key of `iono`, in a browser without a wallet. It needs a devnet with storage, and a vault:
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

/** Each part has a portal of its own, and goes on where the one before it has ended. */
const PARTS = {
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
    for (const step of steps) await step(browser);
  });
} finally {
  await server.stop();
}
