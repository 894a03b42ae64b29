import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { startBroker } from '#src/index.js'
import { check } from '../../harness/checks.js'
import { assertComplete, createTopics, tripOf } from './clients.js'
import type { SecurityContext } from './context.js'
import type { Login } from './login.js'
import { PREFIX } from './plan.js'

const acls = [{ user: 'alice', allow: ['create', 'read', 'write'], topic: `${PREFIX}*`, group: `${PREFIX}*` }] as const

/** Every client connects to a broker in this process. */
export async function embeddedChecks(context: SecurityContext): Promise<void> {
  const { tools } = context
  const withUsers = await startBroker({ tls: true, users: { alice: 'secret' }, acls })
  const alice = { bootstrap: withUsers.brokers.join(), ca: tools.file(withUsers.ca), user: 'alice', password: 'secret' }
  const logins = (['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const).map(mechanism => ({ ...alice, mechanism }))
  await tryClients(context, 'a password', logins).finally(() => withUsers.close())

  const withoutUsers = await startBroker({ tls: true, acls })
  const { cert, key } = withoutUsers.clientCertificate('alice')
  const certificate = tools.file('')
  for (const [ending, text] of Object.entries({ crt: cert, key, pem: key + cert }))
    writeFileSync(`${certificate}.${ending}`, text)
  const login = { bootstrap: withoutUsers.brokers.join(), ca: tools.file(withoutUsers.ca), certificate }
  await tryClients(context, 'a certificate', [login]).finally(() => withoutUsers.close())
}

async function tryClients(context: SecurityContext, what: string, logins: readonly Login[]): Promise<void> {
  await context.tools.untilGroupsWork(logins[0]!)
  for (const client of context.clients) {
    await check(context, `${client.name} with ${what} may use only the allowed topics`, async () => {
      const trips = logins.map(login => tripOf(login))
      await createTopics(context.tools, logins[0]!, trips)
      const [refused, ...outcomes] = await client.run([tripOf(logins[0]!, { topic: 'other' }), ...trips])
      assert.match(refused!.error, /not authorized|authorization.failed/i)
      for (const [index, trip] of trips.entries()) assertComplete(trip, outcomes[index])
    })
  }
}
