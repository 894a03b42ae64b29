/** `ottla pod issue`: the sidecar that alone mounts the key of the CA, and issues and renews the node's certificate. */
import { setTimeout as sleep } from 'node:timers/promises'
import { say } from '../../output.js'
import { onSignals } from '../../signals.js'
import { KeyStore } from './key-store.js'
import { readPlacement } from './placement.js'
import { nodeIdOf, type Pod } from './settings.js'

const CHECK_MS = 2000

/**
 * Runs until the pod stops, and resolves with the exit status. A wrong Secret does not end it, because the pod would
 * then be unready, although its node still has a valid certificate.
 */
export async function issue(pod: Pod): Promise<number> {
  const keyStore = new KeyStore(pod, nodeIdOf(pod.settings(), process.env.POD_NAME), readPlacement(pod))
  const stopping = new AbortController()
  onSignals(['SIGTERM', 'SIGINT'], () => stopping.abort())
  for (let logged = ''; !stopping.signal.aborted;) {
    const line = refresh(keyStore)
    if (line !== logged) say(line)
    logged = line
    await sleep(CHECK_MS, undefined, { signal: stopping.signal }).catch(() => {})
  }
  return 0
}

function refresh(keyStore: KeyStore): string {
  try {
    keyStore.refresh(Date.now())
    return "the node's certificate is up to date"
  } catch (error) {
    return `the node gets no new certificate: ${(error as Error).message}`
  }
}
