import type { TestContext } from 'node:test'
import type { Method } from '#src/base/http.js'
import { startBroker } from '#src/index.js'
import { callRegistry, segment } from '#src/serde/registry/registry-calls.js'
import { remoteRegistry } from '#src/serde/registry/remote-registry.js'
import { listVersionsIn, replayRecords } from '#src/tools/transfer/schema-merge.js'
import { readRegistry } from '#src/tools/transfer/source/registry.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { numberedSchema } from '../../../support/registry/registry-request.js'

/** A schema that refers to version 1 of the subject 'common', which must be a `numberedSchema`. */
export const REFERRER = {
  schema: JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'event', type: 'Event' }] }),
  references: [{ name: 'Event', subject: 'common', version: 1 }],
}

/** Starts a broker with a registry for one test. */
export async function startRegistry(t: TestContext, options: Parameters<typeof startBroker>[0] = {}) {
  const kafka = await startBroker({ registry: true, ...options })
  const client = await clientOf(kafka.bootstrapServers)
  t.after(() => {
    client.close()
    return kafka.close()
  })
  const registry = remoteRegistry({ urls: [kafka.registryUrl!], credentials: null, tls: null }, t.signal)
  const call = (method: Method, path: string, body?: object) =>
    callRegistry<Record<string, unknown>>(registry, method, path, body)
  return {
    kafka,
    client,
    registry,
    call,
    /** Registers a schema, or the `numberedSchema`, and resolves with its id. */
    async register(subject: string, schema: number | object) {
      const body = typeof schema === 'number' ? { schema: numberedSchema(schema) } : schema
      return (await call('POST', `/subjects/${segment(subject)}/versions`, body)).id
    },
    /** Lists what the REST API serves, as 'SUBJECT/VERSION=ID'. */
    async versions() {
      return listVersionsIn(replayRecords(await readRegistry(registry)), null)
        .map(({ subject, version, id, deleted }) => `${subject}/${version}=${id}${deleted ? ' deleted' : ''}`)
        .sort()
    },
  }
}
