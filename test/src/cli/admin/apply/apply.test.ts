import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { startClusterFor } from '../../../../support/system/started-nodes.js'
import { commandsFor } from '../run.js'
import { answering, brokerForFiles } from './files.js'

test('the plan shows old and new values, and a dry run tells changes from none and from errors', async t => {
  const { file, run, ok, fails } = await brokerForFiles(t, { topics: { a: { config: { 'retention.ms': '1d' } } } })
  const path = file('topics: { a: { config: { retention.ms: 2d, segment.bytes: 2MiB } }, b: 2 }\nrecords: { c: [x] }')
  const { stdout, stderr, status } = await run(`apply ${path} --dry-run`)
  assert.equal(
    stdout.replace(/Plan \w+/, 'Plan ID'),
    `~ topic a
    ~ retention.ms: 1d -> 2d
    + segment.bytes: 2MiB (the default was 1GiB)
+ topic b
    + partitions: 2
+ topic c

Plan ID: 2 to create, 1 to change.
`,
  )
  assert.equal(status, 4)
  assert.match(stderr, /the records in .* are for seeds, and are skipped/)
  const { changes } = JSON.parse((await run(`apply ${path} --dry-run --json`)).stdout)
  assert.deepEqual(changes[0].fields[0], { name: 'retention.ms', previous: '86400000', value: '172800000' })

  await fails(`apply ${path}`, 2, /add --yes to apply 3 changes/)
  await fails(`apply ${path}`, 1, /nothing was changed/, answering('n'))
  await ok(`apply ${path}`, answering('y'))
  assert.match(await ok(`apply ${path} --dry-run`), /^No changes/)
  assert.equal(await ok('consume c'), '')
  await fails(`apply ${file('topics:\n  a: { partition: 1 }')} --dry-run`, 1, /:2:8: .*did you mean partitions/)
})

test('later files override single settings, and their schemas may reference those of earlier ones', async t => {
  const { file, ok } = await brokerForFiles(t)
  const base = file(`topics: { a: { partitions: 2, config: { retention.ms: 1d, segment.ms: 1h } } }
quotas: [{ user: u, producer_byte_rate: 1, consumer_byte_rate: 2 }]
schemas: { money: { schema: { type: fixed, name: Money, size: 8 }, compatibility: FULL } }`)
  const stage = file(`topics: { a: { config: { retention.ms: 9d } } }
quotas: [{ user: u, producer_byte_rate: 3 }]
schemas: { a-value: { schema: '["null", "Money"]', references: [{ name: Money, subject: money }] } }`)
  await ok(`apply ${base} ${stage} -y`)
  const { topics, quotas, schemas } = JSON.parse(await ok('export --json'))
  assert.deepEqual(topics, { a: { partitions: 2, config: { 'retention.ms': '9d', 'segment.ms': '1h' } } })
  assert.deepEqual(quotas, [{ user: 'u', consumer_byte_rate: 2, producer_byte_rate: 3 }])
  assert.deepEqual(schemas['a-value'].references, [{ name: 'Money', subject: 'money', version: 1 }])
})

test('no missing section and no empty file means that all is deleted', async t => {
  const { file, ok, fails } = await brokerForFiles(t, { topics: ['a'] })
  await fails(`apply ${file('topics: {}')} -y --prune`, 2, /removes only what the files own/)
  for (const rest of ['', 'topics:', 'records: { b: [x] }']) {
    await fails(`apply ${file(`owns: { topics: '*' }\n${rest}`)} -y --prune`, 2, /no file has the section topics/)
  }
  const all = file("owns: { topics: '*' }\ntopics: {}")
  await fails(`apply ${all} ${file('# truncated\n')} -y --prune`, 2, /is empty/)
  assert.match(await ok(`apply ${all} -y`), /No changes/)
  assert.match(await ok(`apply ${all} -y --prune`), /- topic a\n.*Deletes 0 records/)
})

test('one invalid entry prevents all changes, and each problem names its line', async t => {
  const { file, ok, fails } = await brokerForFiles(t, { topics: { a: 2, b: 1 }, schemas: { s: '"int"' } })
  const before = await ok('export')
  const withRest = (text: string) =>
    `apply ${file(`${text}\nacls: [{ user: u, allow: read, topic: a }]\nconfig: { num.io.threads: 9 }`)} -y`
  const { stderr } = await fails(withRest('topics:\n  a: 1\n  b: { replicationFactor: 2 }'), 1, /has 2 problems/)
  assert.match(
    stderr,
    /:2:3: topics\.a: .*none can be removed\n.*:3:3: .*ottla topics alter b --replication-factor 2 -b /,
  )
  await fails(withRest('topics: { c: { replicationFactor: 2 } }'), 1, /topics\.c: Unable to replicate/)
  await fails(withRest('topics: [c.d, c_d]'), 1, /collides with c\.d/)
  await fails(withRest('topics: { _schemas: 2 }'), 1, /internal to a schema registry/)
  await fails(withRest(`schemas: { s: '"string"' }`), 1, /schemas\.s: incompatible/)
  await fails(withRest(`schemas: { n: ['"int"', '"string"'] }`), 1, /schemas\.n\[1\]: incompatible/)
  await fails(withRest('users: { u: { env: UNSET } }'), 1, /the variable UNSET is not set/)
  await fails(withRest('users: { u: {} }'), 1, /a password is needed/)
  await fails(withRest("users: { u: '$PASSWORD' }"), 1, /looks like a placeholder/)
  await fails(withRest("users: { 'User:u': x }"), 1, /write 'u'/)
  await fails(withRest('quotas: [{ user: app-*, producer_byte_rate: 1 }]'), 1, /expected one name/)
  await fails(withRest("owns: { topics: [a*, '!a1, a2'] }"), 1, /one name in each entry/)
  assert.equal(await ok('export'), before)
  assert.match(
    await ok(`apply ${file('acls: [{ user: w, allow: write, topic: a, group: g }]')} -y`),
    /on group g\n +! It has no effect/,
  )
  await ok(withRest(`schemas: { s: { schema: '"string"', compatibility: NONE } }`))
})

test('it stops if the cluster has changed since the plan was shown', async t => {
  const { kafka, file, run, ok, fails } = await brokerForFiles(t, { topics: ['a'] })
  const path = file("owns: { topics: '*' }\ntopics: {}")
  const changed = /has changed since|have changed since/
  await fails(
    `apply ${path} --prune`,
    1,
    changed,
    answering('y', () => kafka.produce('a', 'late')),
  )
  const recreate = async () => {
    await ok('topics delete a -y')
    await kafka.produce('a', 'other')
  }
  await fails(`apply ${path} --prune`, 1, changed, answering('y', recreate))

  const planOf = async () => JSON.parse((await run(`apply ${path} --prune --dry-run --json`)).stdout).plan
  const reviewed = await planOf()
  await kafka.produce('a', 'more')
  assert.equal(await planOf(), reviewed)
  await kafka.createTopics(['b'])
  await fails(`apply ${path} --prune -y --allow-data-loss a --plan ${reviewed}`, 1, changed)
  await ok(`apply ${path} --prune -y --allow-data-loss a --plan ${await planOf()}`)
})

test('after a refusal of any request, the next run finishes the job', async t => {
  const { kafka, file, run, ok } = await brokerForFiles(t, {
    topics: ['old', 'grows'],
    acls: [{ user: 'old', allow: 'read', topic: 'old' }],
  })
  const path = file(`owns: { topics: '*', acls: '*' }
topics: { new: 1, grows: { partitions: 2, config: { segment.ms: 1h } } }
schemas: { s: '"int"' }
users: { u: x }
acls: [{ user: u, allow: read, topic: new }]
quotas: [{ user: u, producer_byte_rate: 1 }]`)
  await ok(`apply ${path} -y --prune`)
  const complete = await ok('export')
  const apis = ['IncrementalAlterConfigs', 'CreateTopics', 'CreatePartitions', 'AlterClientQuotas'] as const
  const later = [
    ['CreateAcls', 0],
    ['AlterUserScramCredentials', 0],
    ['AlterUserScramCredentials', 1],
    ['DeleteAcls', 0],
    ['DeleteTopics', 0],
  ] as const
  for (const [api, skip] of [...apis.map(api => [api, 1] as const), ...later]) {
    await kafka.reset()
    kafka.fault({ api, error: 'UNKNOWN_SERVER_ERROR', skip, times: 1 })
    const { status, stderr } = await run(`apply ${path} -y --prune`)
    assert.deepEqual([status, /Stopped after \d of 9 changes/.test(stderr)], [1, true], `${api}: ${stderr}`)
    await ok(`apply ${path} -y --prune`)
    assert.equal(await ok('export'), complete, api)
  }
})

test('a request with too many records for the controller is split', async t => {
  const { file, json, ok } = await brokerForFiles(t)
  const config = Object.fromEntries(
    (await ok('topics create probe').then(() => json('configs list --topic probe --all')))
      .filter(({ name, value }: { name: string; value: string }) => value && !/^remote\.|throttled/.test(name))
      .map(({ name, value }: { name: string; value: string }) => [name, value]),
  )
  const count = Math.ceil(10_500 / Object.keys(config).length)
  assert.ok(count <= 500)
  const topics = Object.fromEntries(Array.from({ length: count }, (_, at) => [`t${at}`, { config }]))
  assert.equal((await json(`apply ${file(JSON.stringify({ topics }), 'many.json')} -y`)).applied, count)
})

test('passwords come from variables and files, stay unless they are reset, and are never shown', async t => {
  const { file, as } = await brokerForFiles(t, { users: { admin: 'secret' }, superUsers: ['admin'] })
  file('\ufeffsecret\r\n', 'b.txt')
  const path = file('users: { a: { env: A }, b: { file: b.txt }, c: secret }')
  const { run } = as('admin')
  const outputs = [
    await run(`apply ${path} --dry-run --json`),
    await run(`apply ${path} -y`, { env: { A: 'hunter2' } }),
  ]
  assert.match(outputs[1]!.stdout, /Everyone who can read the file knows this password/)
  assert.deepEqual([(await as('a').run('topics')).status, (await as('b').run('topics')).status], [3, 0])
  outputs.push(await run(`apply ${path} -y`, { env: { A: 'secret' } }))
  assert.equal((await as('a').run('topics')).status, 3)
  outputs.push(await run(`apply ${path} -y --reset-password a`, { env: { A: 'secret' } }), await run('export'))
  assert.equal((await as('a').run('topics')).status, 0)
  assert.deepEqual(
    outputs.map(({ status }) => status),
    [4, 0, 0, 0, 0],
  )
  assert.doesNotMatch(outputs.map(({ stdout, stderr }) => stdout + stderr).join(), /hunter2|secret/)
  await as('admin').fails(`apply ${path} -y --reset-password d`, 2, /user 'd' does not exist/)
})

test('an administrator is not locked out, and can change the own password', async t => {
  const acls = [{ user: 'admin', allow: 'all', cluster: true, topic: '*' }] as const
  const { file, as } = await brokerForFiles(t, { users: { admin: 'secret', other: 'secret' }, acls })
  const { ok, fails } = as('admin')
  await fails(
    `apply ${file("owns: { acls: '*' }\nacls: []")} -y --prune`,
    1,
    /you \(User:admin\) could no longer manage ACLs/,
  )
  await fails(`apply ${file("owns: { users: '*' }\nusers: {}")} -y --prune`, 1, /could not log in again/)
  await ok(`apply ${file("owns: { users: '*' }\nusers: { admin: new }")} -y --prune --reset-password admin`)
  assert.deepEqual([(await as('admin').run('topics')).status, (await as('other').run('topics')).status], [3, 3])
})

test('what a user may not see or change is an error, and never counts as missing', async t => {
  const acls = [
    { user: 'ci', allow: ['describe', 'describeConfigs'], cluster: true, topic: 'own*' },
    { user: 'ci', allow: 'describe', topic: 'half' },
  ] as const
  const options = {
    users: { ci: 'secret' },
    acls,
    topics: ['own', 'half', 'hidden'],
    schemas: { 'hidden-value': '"int"' },
  }
  const { file, as } = await brokerForFiles(t, options)
  const { fails } = as('ci')
  await fails(`apply ${file('topics: [hidden]')} --dry-run`, 1, /TOPIC_AUTHORIZATION_FAILED/)
  await fails(`apply ${file('topics: { half: { config: { segment.ms: 1h } } }')} --dry-run`, 1, /configs of topic half/)
  await fails(`apply ${file(`schemas: { hidden-value: '"int"' }`)} --dry-run`, 1, /Authorization failed/)
  await fails(
    `apply ${file('owns: { topics: hid* }\ntopics: {}')} --prune --dry-run`,
    0,
    /may own topics that this user may not see/,
  )
  await fails('export', 1, /unless --only leaves that out/)
  await fails(`apply ${file('topics: [own-new]')} --dry-run`, 4, /has not validated the plan/)
  await fails(`apply ${file('users: { u: x }')} -y`, 1, /nothing was changed: .*alter on the cluster/)
  await fails(
    `apply ${file('owns: { topics: own* }\ntopics: {}')} -y --prune`,
    1,
    /nothing was changed: to delete the topic own/,
  )
})

test('a file without a replication factor seeds one node, with its ACLs enforced, and fits three', async t => {
  const { file } = await brokerForFiles(t)
  const seed = file(
    'topics: [a, b]\nusers: { u: secret }\nacls: [{ user: u, allow: read, topic: a }]\nquotas: [{ user: u, producer_byte_rate: 1MiB }]',
  )
  await assert.rejects(
    startBroker({ seed: file('topics: { a: { replicationFactor: 3 } }') }),
    /topics\.a: Unable to replicate/,
  )
  await using test = await startBroker({ seed })
  const login = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="u" password="secret";'
  const config = file(
    `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=${login}`,
    'u.properties',
  )
  assert.deepEqual(
    (await commandsFor(test).json(`topics --command-config ${config}`)).map(({ topic }: { topic: string }) => topic),
    ['a'],
  )
  assert.notEqual((await commandsFor(test).run('topics --timeout 1s')).status, 0)

  const { ok, json } = commandsFor(await startClusterFor(t, { brokers: 3, superUsers: ['ANONYMOUS'] }))
  await ok(`apply ${seed} -y`)
  assert.equal((await json('topics'))[0].replicationFactor, 3)
  assert.deepEqual((await json('export')).topics, { a: 1, b: 1 })
})
