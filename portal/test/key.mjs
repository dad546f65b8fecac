// The portal with the key of `iono`, in a browser without a wallet. It needs a devnet with storage, and a vault:
//   node portal/test/key.mjs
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

const STEPS = [
  rentTemplate,
  runJobWithFiles,
  scaleAndEndService,
  runJobWithBucket,
  stopJob,
  startFromSnapshot,
  addAndRevokeStorageKey,
  revokeSpendingKey,
  lookAtProviders,
  tryWhatTheKeyMustNot,
  tryFromOtherOrigin,
  compareCosts,
  earnAndRate,
];

const server = await startPortal("--limit", "200");
try {
  await usePortalWithoutWallet(server.link, async (browser) => {
    for (const step of STEPS) await step(browser);
  });
} finally {
  server.stop();
}
