import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { randomFor } from '../../../../support/random.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { startProducer } from '../../../../support/transactional-producer.js'
import { commandsFor, numbered } from '../run.js'

const kafka = await startBrokerFor({ after })
const { run, ok, fails } = commandsFor(kafka)

test('positions and filters choose records within a batch', async () => {
  await ok('topics create days')
  const record = (day: number) => ({
    value: `${day}`,
    key: `k${day % 2}`,
    timestamp: Date.UTC(2025, 0, day + 1),
    headers: { third: day % 3 },
  })
  await ok('configs set --topic days retention.ms=-1')
  await ok('produce days --json', { input: [0, 1, 2, 3, 4, 5].map(day => JSON.stringify(record(day))).join('\n') })
  for (const [options, expected] of Object.entries({
    '--from 2 --until 4': '23',
    '--from -2': '45',
    '--from latest': '',
    '--from 2025-01-02 --until 2025-01-04T01:00+01:00': '12',
    '--key k1 -n 2': '13',
    '--key k1 -H third=0': '3',
    '--grep [04]': '04',
  })) {
    assert.equal(await ok(`consume days --raw ${options}`), expected, options)
  }
  await fails('consume days --grep (', 2, /--grep: /)
  await fails('consume days -p 1', 1, /no partition 1/)
})

test('aborted and open transactions are left out', async () => {
  await ok('topics create money')
  const producer = await startProducer(() => kafka.brokers, 'bank', 0)
  for (const value of 'aBcD') {
    await producer.send('money', 0, [value])
    await producer.end(value === value.toUpperCase())
  }
  await producer.send('money', 0, ['e'])
  assert.equal(await ok('consume money --raw'), 'BD')
  assert.equal(await ok('consume money --raw --uncommitted'), 'aBcDe')
})

test('the command says when an open transaction hides records that it was asked for', async () => {
  await ok('topics create stuck')
  await ok('produce stuck', { input: 'a\nb' })
  const producer = await startProducer(() => kafka.brokers, 'stuck', 0)
  await producer.send('stuck', 0, ['c'])
  await ok('produce stuck', { input: 'd\ne' })
  const warning = (hidden: string, offset = 2) =>
    `Warning: an open transaction hides up to ${hidden} of stuck-0 from offset ${offset} on; add --uncommitted to see them\n`
  for (const [options, ...expected] of [
    ['--from earliest', 'ab', warning('3 records')],
    ['--count 3', 'ab', warning('3 records')],
    ['--count 2', 'ab', ''],
    ['--until 2', 'ab', ''],
    ['--until 3', 'ab', warning('1 record')],
    ['--from 3', '', warning('2 records', 3)],
    ['--from -1 --count 1', 'b', warning('1 record', 4)],
    ['--uncommitted', 'abcde', ''],
  ]) {
    const { stdout, stderr } = await run(`consume stuck --raw ${options}`)
    assert.deepEqual([stdout, stderr], expected, options)
  }
  const onOutput = (text: string) => text.startsWith('Warning') && producer.end(true)
  const { stdout, stderr } = await run('consume stuck --raw --follow --count 5', { onOutput })
  assert.deepEqual([stdout, stderr], ['abcde', warning('3 records')])
  assert.equal((await run('consume stuck')).stderr, '')
})

test('a group continues after the last printed record, and is told of deleted ones', async () => {
  await ok('topics create queue')
  await ok('produce queue', { input: numbered(8) })
  assert.equal(await ok('consume queue --raw -g worker -n 2'), '01')
  assert.equal(await ok('consume queue --raw -g worker -n 2'), '23')
  await ok('topics truncate queue --before 6 -y')
  assert.equal(await ok('consume queue --raw -g worker --no-commit --allow-gaps'), '67')
  const deleted = /^Warning: queue-0: offsets 4 to 5 were deleted before they were read\n.*--allow-gaps/
  assert.equal((await fails('consume queue --raw -g worker', 1, deleted)).stdout, '67')
  assert.equal(await ok('consume queue --raw -g worker'), '')
})

test('a group commits the records that a filter leaves out only with --commit', async () => {
  await ok('topics create sieve')
  await ok('produce sieve --key k --header h=1', { input: numbered(8) })
  for (const filter of ['--grep 3', '--key other', '--header h=2', '--filter offset==3']) {
    await fails(`consume sieve -g picky ${filter}`, 0, /group 'picky' keeps its offsets.*add --commit/)
    assert.equal(await ok('consume sieve --raw -g picky --no-commit'), '01234567')
  }
  assert.equal(await ok('consume sieve --raw -g picky --grep 3 -n 1 --commit'), '3')
  assert.equal(await ok('consume sieve --raw -g picky'), '4567')
  await fails('consume sieve --commit', 2, /--commit needs --group/)
})

test('a group stays at a record that cannot be decoded, without printing it', async () => {
  await ok('topics create longs')
  await ok('produce longs', { input: '\0\0\0\0\0\0\0\x07\nshort\n' })
  const read = () => fails('consume longs -g strict --value-format long', 1, /'strict' stays at longs-0@1/)
  assert.equal((await read()).stdout, '7\n')
  assert.equal((await read()).stdout, '')
  assert.equal(await ok('consume longs -g strict'), 'short\n')
})

test('--follow prints new records, also of new partitions', async () => {
  await ok('topics create news')
  await ok('produce news', { input: 'old' })
  const grow = async () => {
    await ok('topics alter news -p 2 -y')
    await ok('produce news -p 1', { input: 'new' })
    // An error makes the command read the metadata sooner.
    kafka.fault({ api: 'Fetch', topic: 'news', error: 'NOT_LEADER_OR_FOLLOWER', times: 1 })
  }
  assert.equal(await ok('consume news -f -n 2', { onOutput: text => text === 'old\n' && grow() }), 'old\nnew\n')
})

test('terminals get no control characters', async () => {
  await ok('topics create wild')
  await ok('produce wild -k \x07 -H \x1b=\x1b', { input: Buffer.from('\x1b[2J\n\xff\x9b', 'latin1') })
  assert.equal(await ok('consume wild', { isTTY: true }), '\\u001b[2J\n\\xff\\x9b\n')
  for (const form of ['-v', '--json', '--raw', '--key-separator :']) {
    assert.match(await ok(`consume wild ${form}`, { isTTY: true }), /^[ -~\n]+$/)
  }
})

test('records of random sizes are printed whole, as bytes and as text', async context => {
  const random = randomFor(context)
  const text = () => random.pick(['a', 'ä', '€', '😀']).repeat(random.below(random.pick([10, 3000, 100_000])))
  const values = Array.from({ length: 40 }, text)
  await kafka.produce('sizes', values)
  for (const flags of ['', ' --value-format text']) {
    assert.ok((await ok(`consume sizes${flags}`)) === `${values.join('\n')}\n`, flags)
  }
})
