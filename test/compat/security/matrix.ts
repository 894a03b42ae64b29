import assert from 'node:assert/strict'
import { join } from 'node:path'
import { check } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { createCertificates } from '../certificates.js'
import { allowUrls, type TokenKind } from '../identity-provider.js'
import type { Mechanism } from '../jaas.js'
import type { NodeGroup } from '../node-group.js'
import { assertComplete, type Client, createTopics, tripOf } from './clients.js'
import type { SecurityContext } from './context.js'
import type { JavaTools } from './java-tools.js'
import { type Login, loginOf } from './login.js'
import { PREFIX } from './plan.js'
import { ClientTable } from './table.js'

/** What the message of a client must contain, by the step that fails. */
const REFUSALS = {
  handshake:
    /alert|SslAuthentication|certificate|closed|disconnected|reset|EOF|EPIPE|broken pipe|not present in metadata/i,
  login: /authentication|invalid_token|current SASL state|unexpected data in oauth response/i,
  permission: /not authorized|authorization.failed/i,
}

/** All round trips that must fail use this topic. */
const UNTOUCHED = `${PREFIX}orders`

interface Case {
  readonly mechanism: string
  readonly name: string
  readonly login: Login
  readonly refusal: keyof typeof REFUSALS | undefined
}

type Row = readonly [name: string, login: Login, refusal?: keyof typeof REFUSALS]

/** Tries each mechanism with each client, with correct and incorrect credentials. */
export async function matrixChecks(context: SecurityContext, nodes: NodeGroup): Promise<void> {
  const { tools } = context
  const admin = loginOf(nodes, 'admin', 'PLAIN')
  const oauth = oauthRows(nodes)
  tools.restart([allowUrls(oauth.map(([, login]) => login.tokenUrl!))])
  const cases = Object.entries({
    'client certificate': await certificateRows(nodes),
    PLAIN: passwordRows(nodes, 'PLAIN'),
    'SCRAM-SHA-256': passwordRows(nodes, 'SCRAM-SHA-256'),
    'SCRAM-SHA-512': passwordRows(nodes, 'SCRAM-SHA-512'),
    OAUTHBEARER: oauth,
    'delegation token': await delegationRows(tools, nodes),
  }).flatMap(([mechanism, rows]) => rows.map(([name, login, refusal]) => ({ mechanism, name, login, refusal })))
  await createTopics(tools, admin, [{ topic: UNTOUCHED }])
  const table = new ClientTable()
  for (const client of context.clients) await tryCases(context, admin, client, cases, table)
  await check(context, 'no refused client has written a record', async () => {
    assert.equal((await tools.succeed(admin, `get-offsets --topic ${UNTOUCHED}`)).trim(), `${UNTOUCHED}:0:0`)
  })
  if (context.kind === 'kafka') process.stdout.write(table.render())
  else await check(context, 'docs/reference/client-logins.md shows these outcomes', async () => table.compareWithDocs())
}

async function tryCases(
  context: SecurityContext,
  admin: Login,
  client: Client,
  all: readonly Case[],
  table: ClientTable,
): Promise<void> {
  const cases = all.filter(({ login }) => client.hasDelegationTokens || !login.isDelegated)
  const trips = cases.map(({ login, refusal }) => tripOf(login, refusal === undefined ? {} : { topic: UNTOUCHED }))
  await createTopics(
    context.tools,
    admin,
    trips.filter(({ topic }) => topic !== UNTOUCHED),
  )
  const outcomes = await client.run(trips)
  for (const [index, { mechanism, name, refusal }] of cases.entries()) {
    const outcome = outcomes[index]!
    await check(context, `${client.name}, ${mechanism}: ${name}`, async () => {
      if (refusal === undefined) assertComplete(trips[index]!, outcome)
      else assert.match(outcome.error, REFUSALS[refusal])
    })
    // The message depends on whether the client is reading or writing when the broker closes the connection.
    if (refusal === 'handshake') table.addNote(client.name, mechanism, name, 'a TLS or connection error')
    else if (outcome.error === '') table.addNote(client.name, mechanism, name, 'writes and reads')
    else table.addMessage(client.name, mechanism, name, outcome.error)
  }
  if (!client.hasDelegationTokens) table.addUnsupported(client.name, 'delegation token')
}

async function certificateRows(nodes: NodeGroup): Promise<Row[]> {
  await createCertificates(join(nodes.folder, 'other'), ['node'], ['alice'])
  const without = { bootstrap: nodes.bootstrap('MUTUAL'), ca: nodes.ca }
  const login = (name: string) => ({ ...without, certificate: join(nodes.folder, name) })
  return [
    ['correct credentials', login('alice')],
    ['missing permission', login('bob'), 'permission'],
    ['no certificate', without, 'handshake'],
    ['unknown CA', login('other/alice'), 'handshake'],
  ]
}

function passwordRows(nodes: NodeGroup, mechanism: Mechanism): Row[] {
  const alice = loginOf(nodes, 'alice', mechanism)
  return [
    ['correct credentials', alice],
    ['missing permission', loginOf(nodes, 'bob', mechanism), 'permission'],
    ['wrong password', { ...alice, password: 'wrong' }, 'login'],
    ['unknown user', { ...alice, user: 'nobody' }, 'login'],
  ]
}

function oauthRows(nodes: NodeGroup): Row[] {
  const login = (user: string, kind: TokenKind): Login => ({
    bootstrap: nodes.bootstrap('OAUTH'),
    ca: nodes.ca,
    mechanism: 'OAUTHBEARER',
    token: nodes.provider!.token(user, kind),
    tokenUrl: nodes.provider!.tokenUrl(user, kind),
  })
  return [
    ['correct credentials', login('alice', 'valid')],
    ['missing permission', login('bob', 'valid'), 'permission'],
    ['wrong signature', login('alice', 'forged'), 'login'],
    ['expired token', login('alice', 'expired'), 'login'],
  ]
}

async function delegationRows(tools: JavaTools, nodes: NodeGroup): Promise<Row[]> {
  const alice = loginOf(nodes, 'alice')
  const [valid, expired] = [await tools.createToken(alice), await tools.createToken(alice)]
  await tools.succeed(alice, `delegation-tokens --expire --expiry-time-period -1 --hmac ${expired.password}`)
  await eventually(async () =>
    assert.ok(
      !(await tools.succeed(alice, 'delegation-tokens --describe --owner-principal User:alice')).includes(
        expired.user!,
      ),
    ),
  )
  return [
    ['correct credentials', valid],
    ['missing permission', await tools.createToken(loginOf(nodes, 'bob')), 'permission'],
    ['wrong password', { ...valid, password: 'wrong' }, 'login'],
    ['unknown token', { ...valid, user: 'nothing' }, 'login'],
    ['expired token', expired, 'login'],
  ]
}
