// Loads documents as the browser of a user does.

/**
 * Chromium drops a request that waits for its connection when an address of the machine changes, as it does whenever a test
 * starts a container. A user's Chromium then loads the document again by itself, and a remotely controlled one does not.
 */
async function despiteNetworkChanges(navigate) {
  for (;;) {
    try {
      return await navigate();
    } catch (error) {
      if (!error.message.includes("net::ERR_NETWORK_CHANGED")) throw error;
    }
  }
}

export function visit(page, url) {
  return despiteNetworkChanges(() => page.goto(url));
}

export function reload(page) {
  return despiteNetworkChanges(() => page.reload());
}
