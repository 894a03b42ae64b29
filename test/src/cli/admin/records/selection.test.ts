/** `consume` with schemas and filters. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { loadFormat } from '#src/serde/formats/format.js'
import { framed } from '#src/serde/framing.js'
import { numberBytes } from '#src/serde/numbers.js'
import { listenLocally } from '../../../../harness/ports.js'
import { scratchFolder } from '../../../../support/system/scratch-folder.js'
import { commandsFor } from '../run.js'

const kafka = await startBroker({ registry: true })
const { run, ok, fails } = commandsFor(kafka)

/** Passes reads on to the registry, unless a test has given it another status. */
const gate = { status: 200, requests: 0 }
const proxy = createServer(async (request, response) => {
  gate.requests++
  const { status } = gate
  const answer =
    status === 200 ? await fetch(kafka.registryUrl + request.url!) : Response.json({ message: 'not now' }, { status })
  response.writeHead(answer.status).end(await answer.text())
})
const REGISTRY = `--registry http://127.0.0.1:${await listenLocally(proxy)}`
after(() => {
  proxy.close()
  proxy.closeAllConnections()
  return kafka.close()
})

const PAYMENT = JSON.stringify({
  type: 'record',
  name: 'Payment',
  fields: [
    { name: 'name', type: 'string' },
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 20, scale: 2 } },
  ],
})

/** Returns a function that encodes JSON with the schema. */
async function register(subject: string, schema: string) {
  const response = await fetch(`${kafka.registryUrl}/subjects/${subject}/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema }),
  })
  const { id } = (await response.json()) as { id: number }
  const parsed = (await loadFormat('AVRO')).parse(schema)
  return (json: string) => framed(id, parsed.encode(json))
}

async function topicWith(topic: string, values: readonly (Buffer | string | null)[]): Promise<void> {
  await ok(`topics create ${topic}`)
  await kafka.produce(
    topic,
    values.map(value => ({ value })),
  )
}

const payment = await register('payments-value', PAYMENT)
const SMALL = '{"name":"Müller","amount":99.99}'
const LARGE = '{"name":"Meier","amount":100.01}'
const UNKNOWN = framed(999, Buffer.from('ab'))
await ok('topics create payments')
await kafka.produce('payments', [
  { key: numberBytes('25200129', 'long'), value: payment(SMALL) },
  {
    key: numberBytes('9007199254740993', 'long'),
    value: payment(LARGE),
    headers: { try: numberBytes('3', 'integer') },
  },
  { key: null, value: null },
])

test('records are printed and chosen as they are shown', async () => {
  for (const [options, expected] of Object.entries({
    '--count 3': `${SMALL}\n${LARGE}\nnull\n`,
    '--filter value.amount>100.00': `${LARGE}\n`,
    '--filter value==null': 'null\n',
    '--filter value.amount>1 --grep "amount":99': `${SMALL}\n`,
    '--grep Müller --key-separator :': `25200129:${SMALL}\n`,
    '--key 25200129': `${SMALL}\n`,
    '--key 9007199254740993': `${LARGE}\n`,
    '--header try=3': `${LARGE}\n`,
    '--filter value.amount>1000': '',
    '--columns offset,value["name"] -n 2': '\ufeffoffset,"value[""name""]"\n0,Müller\n1,Meier\n',
  })) {
    const { status, stdout, stderr } = await run(`consume payments ${REGISTRY} ${options}`)
    assert.deepEqual([status, stdout, stderr], [0, expected, ''], options)
  }
  const line = JSON.parse(await ok(`consume payments ${REGISTRY} --json -n 1`))
  assert.deepEqual([line.key, line.keyFormat, line.value], [25200129, 'long', JSON.parse(SMALL)])
  assert.match(await ok(`consume payments ${REGISTRY} -v --key 9007199254740993`), /try=3 {2}\{"name":"Meier"/)
  assert.match(await ok(`consume payments ${REGISTRY} --csv --grep nothing`), /^\ufefftopic,partition,.*\n$/)
  assert.deepEqual((await run(`consume payments ${REGISTRY} --raw --grep Meier`)).bytes, payment(LARGE))
})

test('a schema file replaces the registry, and each topic has its own subjects', async t => {
  const folder = scratchFolder(t)
  writeFileSync(join(folder, 'p.avsc'), PAYMENT)
  assert.equal(
    await ok(`consume payments --value-schema ${join(folder, 'p.avsc')} --no-registry --grep Meier`),
    `${LARGE}\n`,
  )
  const key = await register('users-key', '"string"')
  for (const topic of ['users', 'clicks']) {
    await ok(`topics create ${topic}`)
    await kafka.produce(topic, [{ key: key('"ab"'), value: topic }])
  }
  assert.equal(await ok(`consume users clicks ${REGISTRY} --key ab`), 'users\n')
})

test('without options for schemas, a pipe gets the exact bytes, and a schema id gets one hint', async () => {
  const { bytes, stderr } = await run('consume payments -n 2')
  assert.deepEqual(bytes, Buffer.concat([payment(SMALL), Buffer.from('\n'), payment(LARGE), Buffer.from('\n')]))
  assert.equal(stderr, 'Hint: payments-0@0 seems to have a schema; add --registry URL to decode it\n')
  assert.match((await run('consume payments --grep 100.01')).stderr, /^Hint/)
  assert.equal((await run('consume payments --no-registry')).stderr, '')
  await fails('consume payments --filter value.amount>1', 1, /skipped 2 records that .* use --registry/)
})

test('escaped JSON and long keys are found without any option, and a terminal shows them', async () => {
  const [escaped, plain] = ['{"name": "M\\u00fcller"}', '{"name": "Müller"}']
  await ok('topics create orders')
  await kafka.produce('orders', [
    { key: numberBytes('25200129', 'long'), value: escaped },
    { key: '["M\\u00fcller"]', value: plain },
  ])
  const { stdout, stderr } = await run('consume orders --grep Müller')
  assert.deepEqual([stdout, stderr], [`${escaped}\n${plain}\n`, ''])
  assert.equal(await ok('consume orders --grep u00fc'), `${escaped}\n`)
  assert.equal(await ok('consume orders --key ["Müller"]'), `${plain}\n`)
  assert.equal(await ok('consume orders --key 25200129 --key-separator :', { isTTY: true }), `25200129:${plain}\n`)
  assert.equal(await ok('consume orders --filter value.name=="Müller"'), `${plain}\n${plain}\n`)
})

test('a filter that does not fit the records does not pass for no match', async () => {
  await fails('consume payments --filter amount>1', 2, /^ottla: --filter: unknown name 'amount' at position 1/)
  await fails('consume payments --columns amount', 2, /^ottla: --columns: .*value\.amount/)
  const misspelt = /skipped 2 records for which .*; the first is payments-0@0: .* did you mean "amount"/
  await fails(`consume payments ${REGISTRY} --filter value.amout>1`, 1, misspelt)
  await fails(`consume payments ${REGISTRY} --columns value.amout`, 0, /none of the printed records has value.amout/)
  await topicWith('mixed', ['{"a":1}', '{"b":1}', null])
  assert.equal((await fails('consume mixed --filter value.a==1', 0, /skipped 1 record for/)).stdout, '{"a":1}\n')
  assert.equal((await run('consume mixed --filter has(value.a)&&value.a==2')).stderr, '')
})

test('a record that cannot be decoded is reported, and a group does not pass it unseen', async () => {
  await topicWith('broken', [payment(SMALL), UNKNOWN, payment(SMALL).subarray(0, 9), payment(LARGE)])
  const first = /2 records .*; the first is broken-0@1: .*Schema 999/
  for (const options of ['--filter value.amount>1', '--grep name']) {
    assert.equal((await fails(`consume broken ${REGISTRY} ${options}`, 1, first)).stdout, `${SMALL}\n${LARGE}\n`)
  }
  for (const options of ['-n 4', '--json', '--csv']) {
    assert.match((await fails(`consume broken ${REGISTRY} ${options}`, 1, first)).stdout, /00000003e76162|AAAAA\+dhYg/)
  }
  await fails('consume mixed --json --value-format long', 1, /printed 2 records without decoding/)
  const inGroup = () =>
    fails(`consume broken ${REGISTRY} -g audit --commit --grep name`, 1, /'audit' stays at broken-0@1/)
  assert.equal((await inGroup()).stdout, `${SMALL}\n`)
  assert.equal((await inGroup()).stdout, '')
  await fails(`consume payments ${REGISTRY} -g audit --commit --filter value.amout>1`, 1, /stays at payments-0@0/)
})

test('a registry that is down ends the command before the first record that needs it', async t => {
  await topicWith('late', ['plain', payment(SMALL)])
  t.after(() => Object.assign(gate, { status: 200 }))
  gate.status = 403
  await fails(`produce late ${REGISTRY}`, 1, /the schema registry refuses this user: not now/)
  gate.status = 503
  assert.equal((await fails(`consume late ${REGISTRY} -g audit`, 3, /schema registry.*not now/)).stdout, 'plain\n')
  // `ottla doctor` looks at brokers, so the message does not name it.
  await fails(`consume late ${REGISTRY} --json`, 3, /not now\n$/)
  await fails(`consume late ${REGISTRY} -f -g audit --timeout 1s`, 3, /waiting for the schema registry/)
  const onOutput = (text: string) => text.includes('waiting') && Object.assign(gate, { status: 200 })
  assert.equal(await ok(`consume late ${REGISTRY} -f -g audit -n 1`, { onOutput }), `${SMALL}\n`)
})

test('a registry that fails during an import ends it with the line at which to continue', async t => {
  await ok('topics create halted')
  t.after(() => Object.assign(gate, { status: 200 }))
  const input = `{"value":"plain"}\n${await ok(`consume late ${REGISTRY} --json --from 1`)}`
  for (const [flags, message] of [
    ['', /not now\. The records before line 2 are written\. Continue with --start-line 2\.\n$/],
    [' --dry-run', /\nottla: not now\n$/],
  ] as const) {
    gate.status = 200
    // The command reads its input only after it has looked up the subjects of the topic.
    const failing = new Readable({
      read() {
        gate.status = 503
        this.push(input)
        this.push(null)
      },
    })
    await fails(`produce halted --json ${REGISTRY}${flags}`, 3, message, { input: failing })
  }
})

test('a search without a registry says that it cannot see into payloads', async () => {
  await fails('consume payments --grep 120', 0, /add --registry URL to decode it\. .* may miss records/)
  await fails('consume payments --filter value.amount>1', 1, /could not be decoded; add --registry URL/)
})

test('--follow decodes with a schema that is new, or that the registry did not have at first', async () => {
  // Both payloads have eight bytes, so only the subject tells them from longs.
  const first = await register('growing-value', '{"type":"fixed","name":"F","size":3,"doc":"first"}')
  await topicWith('growing', [first('{"text":"one"}')])
  const grow = async () => {
    const second = await register('growing-value', '{"type":"fixed","name":"F","size":3,"doc":"second"}')
    await kafka.produce('growing', [{ value: second('{"text":"two"}') }])
  }
  const grown = await ok(`consume growing ${REGISTRY} -f -n 2`, { onOutput: text => text.includes('one') && grow() })
  assert.equal(grown, '{"text":"one"}\n{"text":"two"}\n')

  await topicWith('lagging', [payment(SMALL)])
  gate.status = 404
  let feeding: NodeJS.Timeout | undefined
  const onOutput = () => {
    gate.status = 200
    feeding ??= setInterval(() => kafka.produce('lagging', [{ value: payment(LARGE) }]), 200)
  }
  const { stdout, stderr } = await run(`consume lagging ${REGISTRY} -f -n 1 --grep name`, { onOutput })
  clearInterval(feeding)
  assert.equal(stdout, `${LARGE}\n`)
  assert.match(stderr, /^Warning: skipped 1 record that could not be decoded: lagging-0@0/)
})

test('thousands of unknown ids neither flood the registry nor hide the records after them', async () => {
  const noise = Array.from({ length: 3000 }, (_, index) => framed(1000 + index, Buffer.from('ab')))
  await register('noisy-value', PAYMENT)
  await topicWith('noisy', [...noise, payment(SMALL)])
  gate.requests = 0
  const { stdout } = await fails(`consume noisy ${REGISTRY} --filter value.amount>1`, 1, /skipped 3000 records/)
  assert.equal(stdout, `${SMALL}\n`)
  assert.ok(gate.requests < 300, `${gate.requests} requests`)
})

test('a text that is no symbol of an enum is reported, and a group does not skip its records', async () => {
  const status = { name: 'status', type: { type: 'enum', name: 'Status', symbols: ['PAID', 'FAILED'] } }
  const order = await register('states-value', JSON.stringify({ type: 'record', name: 'Order', fields: [status] }))
  await topicWith('states', [order('{"status":"PAID"}'), order('{"status":"FAILED"}')])
  for (const options of ['--count 2', '--grep status', '--group states --commit']) {
    const { status, stdout, stderr } = await run(`consume states ${REGISTRY} ${options} --filter value.status!="FAILD"`)
    assert.deepEqual([status, stdout], [1, ''])
    assert.match(stderr, /states-0@0: value.status has no symbol "FAILD"; did you mean "FAILED"\?/)
    assert.doesNotMatch(stderr, /optional field/)
  }
  assert.equal(
    await ok(`consume states ${REGISTRY} --group states --filter value.status!="FAILED"`),
    '{"status":"PAID"}\n',
  )
})

test('a filter that fails on a value has status 1, even if other records match', async () => {
  await ok('topics create typed')
  await ok('produce typed', { input: '{"a":9}\n{"b":9}\n{"a":"much"}\n' })
  const { stdout } = await fails('consume typed --filter value.a>5', 1, /matches may be missing.*typed-0@2/)
  assert.equal(stdout, '{"a":9}\n')
  await fails('consume typed --filter value.a>5 --until 2', 0, /skipped 1 record/)
})
