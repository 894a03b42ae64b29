/** The brokers for the steps about security: SASL_PLAINTEXT on both listeners, an authorizer and delegation tokens. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '../../../harness/ports.js'
import { securedOptions } from '../../../support/secured-options.js'
import { spawnBroker } from '../../../support/spawned-broker.js'
import { type StartedBroker, startKafka } from '../../broker.js'

export function startSecuredKafka(): Promise<StartedBroker> {
  return startKafka({ overrides: Object.entries(securedOptions()).map(option => option.join('=')) })
}

/** As for Kafka, the controller listener has the port after the broker's. */
export async function startSecuredOttla(): Promise<StartedBroker> {
  const data = mkdtempSync(join(tmpdir(), 'ottla-ask-secured-'))
  const port = await freePort(2)
  const listeners = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${port + 1}`
  const broker = await spawnBroker({ port, data, overrides: { ...securedOptions(), listeners } })
  const stop = async () => {
    await broker.stop()
    rmSync(data, { recursive: true, force: true })
  }
  return { bootstrap: `127.0.0.1:${port}`, name: 'Ottla', stop }
}
