/** Runs every example of docs/testing/seed.md and docs/testing/http-controls.md, on free ports. */

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { BUILT_OTTLA } from '../../harness/node.js'
import { run, runOrThrow } from '../../harness/process.js'
import { codeBlocks } from '../../support/markdown.js'
import { atEnd } from '../../support/system/at-end.js'
import { succeeds, systemPackages } from '../cache.js'
import { jaas } from '../jaas.js'
import { loadKafkajs } from './kafkajs.js'
import type { Checks, StartedNodes } from './started-node.js'

/**
 * The code blocks of a page by language. Fails if the page has others, which would not be tested. Blocks that begin with
 * the name of a Java file are left to fixtures.ts.
 */
function examplesOf<Language extends string>(page: string, languages: Language[]): Record<Language, string> {
  const blocks = codeBlocks(readFileSync(`docs/testing/${page}`, 'utf8')).filter(
    one => !one.fileName?.endsWith('.java'),
  )
  const found = blocks.map(({ language }) => language)
  assert.deepEqual(found, languages)
  return Object.fromEntries(blocks.map(({ language, code }) => [language, code])) as Record<Language, string>
}

const seedExamples = () => examplesOf('seed.md', ['yaml', 'sh', 'json', 'yml', 'text'])
const flagsOf = (command: string): string[] =>
  /^node_modules\/\.bin\/ottla start (.*)/.exec(command)![1]!.replace(' --http 9404', '').split(' ')

export function saved({ directory }: StartedNodes, name: string, text: string): string {
  writeFileSync(join(directory, name), text)
  return join(directory, name)
}

export const pageChecks: Checks = {
  'the examples for controls over HTTP': async nodes => {
    await systemPackages([{ packages: ['curl'], present: () => succeeds('curl', ['--version']) }])
    const examples = examplesOf('http-controls.md', ['sh', 'console'])
    const { url } = await nodes.single(flagsOf(examples.sh))
    const here = (code: string) => code.replaceAll('localhost:9404', new URL(url).host)
    for (const [, command, output] of here(examples.console).matchAll(/^\$ (.*)\n(.*\n)/gm)) {
      assert.equal((await runOrThrow('sh', ['-c', command!])).stdout, output)
    }
  },
  'the examples for seeds; the controls are off by default': async nodes => {
    const { yaml, sh, text } = seedExamples()
    const file = saved(nodes, 'seed.yaml', yaml.replace('partitions', 'partition'))
    const refused = await run(process.execPath, [BUILT_OTTLA, 'start', ...flagsOf(sh), '--ephemeral', '--port', '0'], {
      cwd: nodes.directory,
    })
    assert.ok(refused.code !== 0 && refused.stderr.includes(text), refused.stderr + refused.stdout)
    writeFileSync(file, yaml)
    const flags = flagsOf(sh).map(flag => flag.replace('seed.yaml', file))
    const first = await nodes.single(flags)
    await assert.rejects(first.control('records', { topic: 'prices' }), /404/)
    await first.kill()
    const { control } = await nodes.single([...flags, '--controls'])
    assert.deepEqual(await control('records', { topic: 'prices' }), [{ key: 'tea', value: '3.50' }])
  },
  'the example seed with schemas': async nodes => {
    const flags = ['--registry', '0', '--controls', '--seed', saved(nodes, 'schemas.yaml', seedExamples().yml)]
    const { control } = await nodes.single(['--ephemeral', ...flags])
    assert.deepEqual(await control('records', { topic: 'orders' }), [{ key: null, value: { item: 'tea', count: 2 } }])
    const filter = 'key == 7 && value.id == 9007199254740993 && value.amount == 12.5 && value.day == "2026-01-31"'
    await control('records', { topic: 'payments', keyFormat: 'long', filter, count: 1 })
  },
  'the user of the example seed logs in and has only its permissions': async nodes => {
    const node = await nodes.add(1, { CLIENT: 'SASL_PLAINTEXT', NODES: 'PLAINTEXT', CONTROLLER: 'PLAINTEXT' })
    node.configure({
      ...node.placeIn([node]),
      listeners: `CLIENT://${node.address},NODES://127.0.0.1:0,CONTROLLER://${node.controllerAddress}`,
      'inter.broker.listener.name': 'NODES',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'listener.name.client.scram-sha-512.sasl.jaas.config': jaas('SCRAM-SHA-512'),
      'authorizer.class.name': STANDARD_AUTHORIZER,
    })
    const seed = saved(nodes, 'seed.json', seedExamples().json)
    const { bootstrap, control } = await nodes.start(node, ['--controls', '--seed', seed])
    await control('createTopics', { topics: ['orders-eu', 'secrets'] })
    const sasl = { mechanism: 'scram-sha-512', username: 'alice', password: 'change-me' }
    const { Kafka } = await loadKafkajs()
    const producer = new Kafka({ brokers: [bootstrap], sasl, logLevel: 0 }).producer()
    await using _producer = atEnd(() => producer.disconnect())
    await producer.connect()
    await producer.send({ topic: 'orders-eu', messages: [{ value: 'a' }] })
    await assert.rejects(producer.send({ topic: 'secrets', messages: [{ value: 'a' }] }), /authoriz/)
  },
}
