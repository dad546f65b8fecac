// Times the overview or the market of a portal that has just started, in seconds from the page's start:
//   node portal/test/scale.mjs LINK overview|market
import { usePortalWithoutWallet } from "./browser.mjs";

const [link, place] = process.argv.slice(2);

/** What a page has when it shows, and when all of its lists have come. */
const SIGNS = {
  overview: ["section[aria-label='Active leases']", "section[aria-label='Leases']"],
  market: ["section[aria-label='Providers']", "p:has-text('providers take orders')"],
};

const [shownSign, completeSign] = SIGNS[place];
const time = async ({ page }) => {
  const secondsUntil = async (sign) => {
    await page.locator(sign).waitFor();
    return page.evaluate(() => performance.now() / 1_000);
  };
  return { shown: await secondsUntil(shownSign), complete: await secondsUntil(completeSign) };
};
/** The link always leads to the overview, whose requests must not count for the market. */
function openMarketInstead(context) {
  return context.addInitScript(() => {
    const replaceState = history.replaceState.bind(history);
    history.replaceState = () => replaceState(null, "", "/#/market");
  });
}

await usePortalWithoutWallet(link, time, place === "market" ? openMarketInstead : undefined);
