/** What the commands for transactions and quotas do with Ottla and with Apache Kafka. The broker needs UNVERIFIED. */

import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { hangTransaction } from '../../../../support/hanging-transaction.js'
import { readCommitted, startProducer } from '../../../../support/transactional-producer.js'
import { eventually } from '../../../../support/wait.js'
import { commandsFor } from '../run.js'

/** The options of a command whose user answers yes, but only after `meanwhile` has happened. */
export function agreeingAfter(meanwhile: () => Promise<unknown>) {
  const input = new Readable({ read() {} })
  const onOutput = (text: string) => {
    if (text.includes('[y/N]')) void meanwhile().finally(() => input.push('y\n'))
  }
  return { input, isTTY: true, onOutput }
}

function toolsFor(address: string) {
  const commands = commandsFor({ bootstrapServers: address })
  const begin = async (id: string, topic: string, version: 0 | 2 = 2) => {
    const producer = await startProducer(() => [address], id, version)
    await producer.send(topic, 0, ['open'])
    return producer
  }
  const reads = (topic: string, values: readonly string[]) =>
    eventually(async () => assert.deepEqual(await readCommitted(() => [address], topic, 0), values))
  return { ...commands, begin, reads }
}

export const CASES: Readonly<Record<string, (address: string) => Promise<void>>> = {
  async 'a slow transaction is listed, does not hang, and is aborted only through its coordinator'(address) {
    const { ok, fails, json, begin, reads } = toolsFor(address)
    await ok('topics create slow')
    await startProducer(() => [address], 'idle', 2)
    const producer = await begin('slow', 'slow')
    await ok('produce slow', { input: 'behind\n' })
    const ids = async (flags: string) =>
      (await json(`transactions list ${flags}`)).map((one: { transactionalId: string }) => one.transactionalId)
    assert.match(await ok('transactions'), /^idle +Empty +- +0 .*^slow +Ongoing +[\d.]+ seconds? +1 /ms)
    assert.deepEqual([await ids('--state open'), await ids('--state empty')], [['slow'], ['idle']])
    assert.deepEqual([await ids('--longer-than 0s'), await ids('--longer-than 1h')], [['slow'], []])
    assert.match(await ok('transactions describe slow'), /Ongoing, open for .*timeout 1 minute.*partitions: slow-0\n$/s)
    await fails('transactions describe slov', 1, /does not exist. Did you mean 'slow'/)
    assert.equal(await ok('transactions hanging slow'), 'No transaction hangs in 1 partition.\n')
    await fails('transactions abort --topic slow -p 0 --start-offset 0 --yes', 1, /does not hang.*abort slow\n/)
    assert.match(await ok('transactions abort slow --dry-run'), /would abort this transaction and fence/)
    await fails('transactions abort slow', 2, /add --yes/)
    await reads('slow', [])
    assert.match(await ok('transactions abort slow --yes'), /^Fenced the producer of slow/)
    await reads('slow', ['behind'])
    await assert.rejects(producer.end(true), /FENCED|INVALID_TXN_STATE/)
    assert.equal(await ok('transactions abort slow --yes'), 'slow has no open transaction.\n')
  },

  async 'a transaction that begins while the user is asked is not aborted'(address) {
    const { ok, fails, begin, reads } = toolsFor(address)
    await ok('topics create next')
    const producer = await begin('next', 'next')
    const goOn = () => producer.end(true).then(() => producer.send('next', 0, ['second']))
    await fails('transactions abort next', 1, /has ended meanwhile/, agreeingAfter(goOn))
    await producer.end(true)
    await reads('next', ['open', 'second'])
  },

  async 'a hanging transaction is found and aborted, and consumers go on'(address) {
    const { ok, fails, reads } = toolsFor(address)
    await ok('topics create stuck')
    const producer = await hangTransaction(address, 'stuck', 'stuck')
    await ok('produce stuck', { input: 'behind\n' })
    await reads('stuck', [])
    const { stdout, stderr } = await fails('transactions hanging', 4, /found 1 hanging transaction/)
    assert.match(stdout, /^stuck +0 +2 +\d+ +0 +20\S+Z +stuck\n$/m)
    const command = /run: ottla (.*)/.exec(stderr)![1]!
    assert.match(await ok('transactions abort --topic stuck -p 0 --start-offset 1 --yes'), /Others start at: 2\./)
    assert.match(await ok(`${command} --dry-run`), /is fenced first.*\nDry run: would abort/)
    await reads('stuck', [])
    assert.equal(await ok(`${command} --yes`), 'Aborted the hanging transaction at offset 2 of stuck-0.\n')
    await reads('stuck', ['behind'])
    await assert.rejects(producer.send('stuck', 0, ['more']), /FENCED/)
    assert.match(await ok('transactions hanging'), /^No transaction hangs/)
    assert.match(await ok(`${command} --yes`), /^No open transaction starts at offset 2/)
  },

  async 'a hanging transaction that its producer continues while the user is asked gets no marker'(address) {
    const { ok, fails, reads } = toolsFor(address)
    await ok('topics create adopted')
    const producer = await hangTransaction(address, 'adopted', 'adopted')
    const user = agreeingAfter(() => producer.send('adopted', 0, ['wanted']))
    await fails('transactions abort --topic adopted -p 0 --start-offset 2', 1, /does not hang/, user)
    await producer.end(true)
    await reads('adopted', ['late', 'wanted'])
  },

  async 'records that may be committed get no abort marker, and a later producer is not fenced'(address) {
    const { ok, fails, begin, reads } = toolsFor(address)
    await ok('topics create decided elsewhere')
    await hangTransaction(address, 'decided', 'decided', true)
    const command = 'transactions abort --topic decided -p 0 --start-offset 2 --yes'
    await fails(command, 1, /which is committed.*abort decided --fence\n/)
    await ok('transactions abort decided --fence --yes')
    const successor = await begin('decided', 'elsewhere', 0)
    await ok(command)
    await successor.end(true)
    await ok('produce decided', { input: 'behind\n' })
    await reads('decided', ['early', 'behind'])
    await reads('elsewhere', ['open'])
  },

  async 'transactions that are just ending do not hang'(address) {
    const { ok, begin } = toolsFor(address)
    await ok('topics create busy')
    const producer = await begin('busy', 'busy', 0)
    let isDone = false
    const load = async () => {
      for (let round = 0; !isDone; round++)
        await producer.end(round % 2 === 0).then(() => producer.send('busy', 0, ['x']))
      await producer.end(true)
    }
    const look = async () => {
      for (let round = 0; round < 20; round++) await ok('transactions hanging busy')
    }
    await Promise.all([load(), look().finally(() => (isDone = true))])
  },

  async 'all kinds of quotas are listed'(address) {
    const { ok, fails } = toolsFor(address)
    for (const owner of ['--user carol --client app', '--user <default>', '--client app']) {
      await ok(`configs set ${owner} consumer_byte_rate=1GiB`)
    }
    for (const ip of ['192.0.2.1', '<default>']) await ok(`configs set --ip ${ip} connection_creation_rate=9000`)
    await fails('configs set --ip example connection_creation_rate=1', 2, /allowed is an IP address/)
    await fails('configs set --ip 192.0.2.1 producer_byte_rate=1', 2, /only connection_creation_rate/)
    await eventually(async () => {
      const lines = (await ok('quotas')).replace(/ +/g, ' ').split('\n')
      assert.deepEqual(
        lines.filter(line => /1073741824|9000/.test(line)),
        [
          '- app - consumer_byte_rate 1073741824',
          '<default> - - consumer_byte_rate 1073741824',
          'carol app - consumer_byte_rate 1073741824',
          '- - 192.0.2.1 connection_creation_rate 9000',
          '- - <default> connection_creation_rate 9000',
        ],
      )
    })
  },
}
