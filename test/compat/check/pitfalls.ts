/** Programs and mistakes that can mislead the check. Each runs only the scenarios that it needs. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../harness/ports.js'
import { describeEnd } from '../../harness/process.js'
import { WITH_DATABASE } from './services.js'
import { consumerWith, QUICK, type Situation } from './situations.js'

const REBALANCE = '--done done.txt --scenario rebalance'
const COMMIT_CRASH = '--done done.txt --scenario commit-crash'
const PRODUCER = 'const producer = new Kafka({ brokers }).producer(); await producer.connect()'

/** Bash replaces itself with the program, which then gets the signals that npm forwards. Dash stays in between. */
function stopThroughNpm(shell: string): Situation {
  return async create => {
    const project = create({
      'package.json': JSON.stringify({ scripts: { start: 'node signals.mjs auto-resolve' } }),
      '.npmrc': `script-shell=${shell}\nupdate-notifier=false\nlogs-max=0\n`,
    })
    const { counts, text } = await project.check(['npm', 'start'], '--done done.txt --scenario sigterm')
    const receivers = readFileSync(join(project.folder, 'signals.txt'), 'utf8').trim().split('\n')
    assert.deepEqual(receivers, [...new Set(receivers)], `a process got SIGTERM twice: ${receivers}\n${text}`)
    assert.ok(counts.lost > 0, text)
  }
}

function rebalanceWithFixedPort(consumer: string): Situation {
  return async create => {
    const project = create()
    const command = project.commandOf(`${consumer} ${await freePort()}`)
    const { verdict, scenarios, untried, text } = await project.check(command, REBALANCE)
    assert.equal(verdict, 'pass', text)
    const { note } = scenarios.find(({ name }) => name === 'rebalance')!
    assert.match(note, /second instance ended/)
    assert.doesNotMatch(note, /second instance joined$/)
    assert.match(untried.join(), /--dependency.*two instances at once/)
  }
}

export const PITFALLS: Readonly<Record<string, Situation>> = {
  async 'a consumer that commits after every 200 records passes'(create) {
    const project = create()
    const { verdict, text } = await project.check(project.commandOf('rare-commits.mjs'), QUICK)
    assert.equal(verdict, 'pass', text)
  },

  async 'eight workers with a stub fail, or are not shown'(create) {
    const project = create()
    const { verdict, warnings, text } = await project.check(project.commandOf('workers.mjs'), COMMIT_CRASH)
    assert.ok(verdict === 'fail' || (verdict === 'not shown' && /--allow overlap/.test(warnings.join())), text)
  },

  async 'a batch of overlapping work passes if its stub waits for a random time'(create) {
    const project = create(
      consumerWith(`eachBatch: ({ batch }) =>
        Promise.all(batch.messages.map(({ key }) => setTimeout(500 * Math.random()).then(() => work(key))))`),
    )
    const { verdict, text } = await project.check(project.commandOf('app.mjs'), COMMIT_CRASH)
    assert.equal(verdict, 'pass', text)
  },

  async 'an exception that is swallowed for one order in ten is not shown'(create) {
    const project = create(
      consumerWith(`eachMessage: async ({ message: { key, value } }) => {
      try {
        if (JSON.parse(value).index % 10 === 3) throw new Error('no price')
        await work(key)
      } catch {}
    }`),
    )
    const flags = ['--done-command', 'cat done.txt', '--scenario', 'lost-response']
    const { verdict, text } = await project.check(project.commandOf('app.mjs'), flags)
    assert.equal(verdict, 'not shown', text)
    assert.match(text, /Not shown: \d+ records? gave no result.*--no-filter.*--filter/s)
  },

  async 'an output with acks=1 is not shown, unless that is allowed'(create) {
    const handler = `eachMessage: ({ message: { key } }) =>
      producer.send({ topic: 'receipts', messages: [{ key, value: '' }], acks: 1 })`
    const project = create(consumerWith(handler, PRODUCER))
    const check = (flags: string) =>
      project.check(project.commandOf('app.mjs'), `--output receipts --scenario sigterm${flags}`)
    const [undeclared, declared] = [await check(''), await check(' --allow weak-acks')]
    assert.equal(undeclared.verdict, 'not shown', undeclared.text)
    assert.match(undeclared.text, /Not shown: The consumer writes with acks=1/)
    assert.equal(declared.verdict, 'pass', declared.text)
  },

  async 'a swallowed database error is a loss'(create, databases) {
    const project = create()
    const command = project.commandOf('errors.mjs swallow')
    const flags = [...WITH_DATABASE, '--scenario', 'work-error', '--outage', '1s', '--grace', '1s']
    const { counts, advice, text } = await databases.use(env => project.check(command, flags, env))
    assert.ok(counts.lost > 0, text)
    assert.match(advice[0] ?? '', /error/, text)
  },

  'npm start with bash gets one SIGTERM, and its loss is found': stopThroughNpm('bash'),
  'npm start with dash gets one SIGTERM, and its loss is found': stopThroughNpm('dash'),

  async 'with --filter, records that a pipeline filters out are counted, and not lost'(create) {
    const project = create()
    const flags = '--output receipts --filter --scenario work-crash'
    const { verdict, counts, text } = await project.check(project.commandOf('filter.py exit'), flags)
    assert.equal(verdict, 'pass', text)
    assert.ok(counts.filtered > 0, text)
  },

  async 'with --no-filter, a record without a result is lost'(create) {
    const project = create()
    const flags = '--output receipts --no-filter --scenario lost-response'
    const { counts, text } = await project.check(project.commandOf('filter.py exit'), flags)
    assert.ok(counts.lost > 0 && counts.filtered === 0, text)
  },

  async 'a consumer that moves every record to a dead letter topic is not shown'(create) {
    const handler = `eachMessage: ({ message: { value } }) => producer.send({ topic: 'dead', messages: [{ value }] })`
    const project = create(consumerWith(handler, PRODUCER))
    const { text } = await project.check(project.commandOf('app.mjs'), `${QUICK} --dead-letter dead --timeout 15s`)
    assert.match(text, /not shown .* every record went to a dead letter topic/)
  },

  async 'a filter does not hide a record that was marked as seen too early'(create) {
    const project = create(
      consumerWith(
        `eachMessage: async ({ message: { key, value } }) => {
      if (JSON.parse(value).index % 3 === 0 || existsSync('seen-' + key)) return
      appendFileSync('seen-' + key, '')
      await producer.send({ topic: 'receipts', messages: [{ key, value }] })
    }`,
        PRODUCER,
      ),
    )
    const flags = '--output receipts --scenario slow-work'
    const { counts, advice, text } = await project.check(project.commandOf('app.mjs'), flags)
    assert.ok(counts.lost === 1 && counts.filtered > 0, text)
    assert.match(advice[0]!, /marks a record as seen/)
  },

  async 'a consumer that samples records is not shown'(create) {
    const project = create(
      consumerWith(`eachMessage: async ({ message: { key, offset } }) => {
      if (offset > 2) await work(key)
    }`),
    )
    const flags = ['--done-command', 'cat done.txt', '--scenario', 'lost-response', '--partitions', '1']
    const { verdict, text } = await project.check(project.commandOf('app.mjs'), flags)
    assert.equal(verdict, 'not shown', text)
    assert.match(text, /a filter cannot be told from a loss.*add --no-filter/)
    assert.doesNotMatch(text, /--done/)
  },

  async 'a dependency that the consumer never uses is not shown'(create) {
    const project = create()
    const flags = '--done done.txt --dependency API --scenario work-error'
    const env = { API: `http://app:secret@127.0.0.1:${await freePort()}` }
    const report = await project.check(project.commandOf('kafkajs.mjs default'), flags, env)
    assert.equal(report.verdict, 'not shown', report.text)
    assert.match(report.text, /never used the address in API/)
    assert.doesNotMatch(JSON.stringify(report), /secret/)
  },

  async 'an unused dependency is not shown, even if no scenario needs it'(create) {
    const project = create()
    const env = { DB: `postgresql://localhost/billing?port=${await freePort()}` }
    const report = await project.check(project.commandOf('kafkajs.mjs default'), `${QUICK} --dependency DB`, env)
    assert.equal(report.verdict, 'not shown', report.text)
    assert.match(report.text, /never used the address in DB/)
  },

  async 'three members in one process pass a rebalance'(create) {
    const project = create()
    const { verdict, text } = await project.check(project.commandOf('members.mjs 3'), REBALANCE)
    assert.equal(verdict, 'pass', text)
  },

  'a second instance with two members dies of its port': rebalanceWithFixedPort('members.mjs 2 listen-first'),
  'a second instance joins the group, and then dies of its port': rebalanceWithFixedPort('members.mjs 1 join-first'),

  async 'a wrong format of --done is reported long before the timeout'(create) {
    const project = create(consumerWith('eachMessage: ({ message }) => work(message.value)'))
    const flags = '--done done.txt --timeout 60s'
    const { verdict, durationMs, text } = await project.check(project.commandOf('app.mjs'), flags)
    assert.equal(verdict, 'not shown', text)
    assert.match(text, /expected keys such as '\w+-\d+' in .*done\.txt, and found '\{"id"/)
    assert.ok(durationMs < 20_000, `the check took ${durationMs} ms`)
  },

  async 'colour codes are stripped from quoted output'(create) {
    const project = create({ 'app.mjs': `console.error('\\x1b[1;31mERROR\\x1b[0m no config'); process.exit(1)` })
    const { output, text } = await project.check(project.commandOf('app.mjs'), QUICK)
    assert.match(output, /^ERROR no config$/m)
    assert.match(text, /ERROR no config/)
  },

  async 'a --done-command that fails is an error, not a loss'(create) {
    const project = create({ 'done.sh': 'echo no such table >&2; exit 1' })
    const finished = await project.run(project.commandOf('kafkajs.mjs default'), ['--done-command', 'sh done.sh'])
    assert.equal(finished.code, 2, describeEnd(finished))
    assert.match(finished.stdout + finished.stderr, /no such table/)
    assert.deepEqual(project.processes(), [])
  },
}
