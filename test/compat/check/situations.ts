/** Unusual consumers and setups. Each runs only the scenarios that it needs. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { startCluster } from '#src/index.js'
import { until } from '../../support/wait.js'
import type { Databases } from './databases.js'
import { OTTLA, type Project } from './project.js'

export type Situation = (
  create: (files?: Readonly<Record<string, string>>) => Project,
  databases: Databases,
) => Promise<unknown>

export const QUICK = '--done done.txt --scenario lost-response'
const AVRO = '{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}'

/** Returns the source file of a kafkajs consumer that passes these options to `run`. */
export function consumerWith(options: string, setup = ''): Record<string, string> {
  return {
    'app.mjs': `
      import { appendFileSync, existsSync } from 'node:fs'
      import { setTimeout } from 'node:timers/promises'
      import { Kafka } from 'kafkajs'
      import { brokers, work } from './work.mjs'
      ${setup}
      const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
      await consumer.connect()
      await consumer.subscribe({ topic: 'orders', fromBeginning: true })
      await consumer.run({ ${options} })`,
  }
}

export const SITUATIONS: Readonly<Record<string, Situation>> = {
  async 'a consumer that never commits is not shown'(create) {
    const project = create(consumerWith('autoCommit: false, eachMessage: ({ message }) => work(message.key)'))
    const { verdict, text } = await project.check(project.commandOf('app.mjs'), `${QUICK} --timeout 15s`)
    assert.equal(verdict, 'not shown', text)
    assert.match(text, /no commit of the group billing was seen/)
  },

  async 'a record that hangs is stalled'(create) {
    const hanging = `eachMessage: ({ message }) => message.offset === '9' ? setTimeout(1e6) : work(message.key)`
    const project = create(consumerWith(hanging))
    const flags = '--done done.txt --scenario commit-crash --partitions 1 --timeout 15s'
    const { verdict, findings, counts, text } = await project.check(project.commandOf('app.mjs'), flags)
    assert.deepEqual([verdict, findings[0]?.kind, findings[0]?.offset, counts.lost], ['fail', 'stalled', 9, 0], text)
  },

  async 'records of one key that overtake each other fail, unless that is allowed'(create) {
    const project = create(
      consumerWith(`eachBatch: async ({ batch }) => {
        for (const { key, offset } of batch.messages.toReversed()) await work(key + ' ' + offset)
      }`),
    )
    for (const [flags, expected] of [
      ['', 'fail'],
      [' --allow out-of-order', 'pass'],
    ]) {
      const { verdict, counts, text } = await project.check(project.commandOf('app.mjs'), `${QUICK} --keys 2${flags}`)
      assert.equal(verdict, expected, text)
      assert.ok(counts['out of order'] > 0, text)
    }
  },

  async 'an early commit is no loss if the consumer has saved the record'(create) {
    const project = create({
      'inbox.mjs': `
        import { appendFileSync, readFileSync } from 'node:fs'
        import { setTimeout } from 'node:timers/promises'
        import { work } from './work.mjs'
        const lines = name => readFileSync(name, { encoding: 'utf8', flag: 'a+' }).split('\\n').slice(0, -1)
        void import('./app.mjs')
        for (;; await setTimeout(20)) {
          const done = new Set(lines('done.txt'))
          await Promise.all(lines('inbox.txt').filter(key => !done.has(key)).slice(0, 2).map(work))
        }`,
      ...consumerWith(`eachMessage: async ({ message }) => appendFileSync('inbox.txt', message.key + '\\n')`),
    })
    const flags = '--done done.txt --scenario commit-crash'
    const { verdict, warnings, text } = await project.check(project.commandOf('inbox.mjs'), flags)
    assert.equal(verdict, 'pass', text)
    assert.match(warnings.join(), /seems to save them/)
  },

  async 'an output that is not awaited is lost'(create) {
    const project = create({
      ...consumerWith(`eachMessage: async ({ message }) => {
        await setTimeout(50)
        void globalThis.producer.send({ topic: 'receipts', messages: [{ key: message.key, value: '' }], acks: 1 })
      }`),
      'main.mjs': `
        import { Kafka } from 'kafkajs'
        import { brokers } from './work.mjs'
        globalThis.producer = new Kafka({ brokers }).producer()
        await producer.connect()
        await import('./app.mjs')`,
    })
    const { counts, warnings, text } = await project.check(project.commandOf('main.mjs'), '--output receipts')
    assert.ok(counts.lost > 0, text)
    assert.match(warnings.join(), /writes to receipts with acks=1/)
  },

  async 'a dead letter topic that another group only logs is named, and counts once it is declared'(create) {
    const files = {
      ...consumerWith(`eachMessage: ({ message: { key, offset } }) =>
        offset % 7 === 3 ? globalThis.producer.send({ topic: 'later', messages: [{ key, value: '' }] }) : work(key)`),
      'main.mjs': `
        import { Kafka } from 'kafkajs'
        import { brokers } from './work.mjs'
        const client = new Kafka({ brokers })
        globalThis.producer = client.producer()
        await producer.connect()
        const retries = client.consumer({ groupId: 'retries' })
        await retries.subscribe({ topic: 'later' })
        await retries.run({ eachMessage: async () => {} })
        await import('./app.mjs')`,
    }
    const flags = '--done done.txt --scenario work-crash --timeout 20s'
    const [first, second] = [create(files), create(files)]
    const unknown = await first.check(first.commandOf('main.mjs'), flags)
    assert.equal(unknown.verdict, 'not shown', unknown.text)
    assert.match(unknown.text, /add --dead-letter later/)
    const declared = await second.check(
      second.commandOf('main.mjs'),
      `${flags} --dead-letter later --allow reads-back:later`,
    )
    assert.equal(declared.verdict, 'pass', declared.text)
  },

  async 'an input of three records with a schema is reused with new ids'(create) {
    const project = create({
      // Skip the five bytes of the schema header and the length byte of the Avro string. The rest is the order's id.
      ...consumerWith('eachMessage: ({ message }) => work(message.value.subarray(6))'),
      'orders.csv': 'id\r\nink\r\npen\r\nnib\r\n',
      'order.avsc': AVRO,
      'seed.yaml': 'schemas: { orders-value: order.avsc }',
    })
    const flags = `${QUICK} --seed seed.yaml --input orders.csv --key-column id`
    const { verdict, text } = await project.check(project.commandOf('app.mjs'), flags)
    assert.equal(verdict, 'pass', text)
    assert.match(readFileSync(join(project.folder, 'done.txt'), 'utf8'), /^nib~2$/m)
  },

  async 'a consumer in a session of its own is frozen and killed too'(create) {
    const project = create()
    const command = ['sh', '-c', 'setsid "$@" & wait', 'sh', ...project.commandOf('kafkajs.mjs not-awaited')]
    const { counts, text } = await project.check(command)
    assert.ok(counts.lost > 0, text)
  },

  async 'nothing remains if the check itself is killed'(create) {
    const project = create()
    const flags = 'check --topic orders --group billing --done done.txt --'.split(' ')
    const args = [OTTLA, ...flags, 'sh', '-c', 'setsid "$@" & wait', 'sh', ...project.commandOf('kafkajs.mjs default')]
    const checker = spawn(process.execPath, args, { cwd: project.folder, stdio: 'ignore' })
    const ended = once(checker, 'exit')
    await until(() => existsSync(join(project.folder, 'done.txt')), Boolean).finally(() => checker.kill('SIGKILL'))
    await ended
    await until(
      () => project.processes(),
      left => left.length === 0,
    )
  },

  async 'a cluster restarts its brokers in turn, and a function says what is finished'(create) {
    const project = create()
    const done = join(project.folder, 'done.txt')
    await using kafka = await startCluster()
    const report = await kafka.check({
      command: project.commandOf('kafkajs.mjs default'),
      cwd: project.folder,
      topic: 'orders',
      group: 'billing',
      scenarios: ['work-crash', 'broker-restart'],
      finished: async () => readFileSync(done, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1),
    })
    assert.equal(report.verdict, 'pass', report.text)
    assert.match(report.text, /restarted 3 brokers/)
    assert.ok(report.findings.some(({ kind, scenario }) => kind === 'repeated' && scenario === 'work-crash'))
    assert.match(report.text, /PASS: .* \d+ repeated/)
    assert.doesNotMatch(report.text, /finished again/)
  },
}
