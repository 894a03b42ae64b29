import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { number } from '../harness/flags.js'
import { BUILT_OTTLA } from '../harness/node.js'
import { freePort } from '../harness/ports.js'
import { numberedSchema, registryJson } from '../support/registry/registry-request.js'
import { spawnBroker } from '../support/spawned-broker.js'
import { eventually } from '../support/wait.js'
import { cpuSecondsOf } from './brokers.js'
import { type Cells, formatCells } from './cells.js'
import { timeCommand } from './commands.js'
import { readFlags } from './flags.js'
import { describeRounds, medianCells, publish } from './page.js'
import { temporaryFolder } from './table.js'

const ABOUT =
  'Measures `ottla apply` and `ottla export` on one node, with as many subjects as topics and four times as many ACLs.'
const FLAGS = { topics: number('the number of topics', 5000), rounds: number('the number of rounds', 3) }

function fileWith(count: number): string {
  const lines = (lineOf: (id: number) => string) =>
    Array.from({ length: count }, (_, id) => `  ${lineOf(id)}\n`).join('')
  return [
    "owns: { topics: '*', schemas: '*', acls: '*' }\n",
    `topics:\n${lines(id => `topic-${id}: { partitions: 1, config: { retention.ms: ${1 + (id % 30)}d } }`)}`,
    `schemas:\n${lines(id => `topic-${id}-value: { compatibility: FULL, schema: '${numberedSchema(id)}' }`)}`,
    `acls:\n${lines(id => `- { user: writer-${id}, allow: [write, describe], topic: topic-${id} }`)}`,
    lines(id => `- { user: reader-${id}, allow: read, topic: topic-${id}, group: group-${id} }`),
  ].join('')
}

export async function applyBench(args: readonly string[]): Promise<void> {
  const { topics, rounds } = readFlags('apply', ABOUT, FLAGS, args).values
  const rows: Cells[] = []
  for (const count of [Math.ceil(topics / 5), topics]) {
    const [folder, port, registry] = [temporaryFolder(), await freePort(), `127.0.0.1:${await freePort()}`]
    const file = join(folder, `${count}.yaml`)
    writeFileSync(file, fileWith(count))
    const overrides = {
      'registry.listener': registry,
      'authorizer.class.name': STANDARD_AUTHORIZER,
      'super.users': 'User:ANONYMOUS',
    }
    const node = await spawnBroker({ port, data: join(folder, `data-${count}`), overrides })
    await eventually(() => registryJson(`http://${registry}/config`))
    const measure = async (name: string, words: readonly string[], times = rounds) => {
      const cells = await medianCells(times, async () => {
        const before = cpuSecondsOf(node.program.pid)
        const flags = [
          ...(words[0] === 'schemas' ? [] : ['-b', `127.0.0.1:${port}`]),
          '--registry',
          `http://${registry}`,
        ]
        const { seconds, cpuSeconds } = await timeCommand([process.execPath, BUILT_OTTLA, ...words, ...flags], folder)
        return [seconds, cpuSeconds, cpuSecondsOf(node.program.pid) - before].map(value => `${value.toFixed(1)} s`)
      })
      rows.push([count.toLocaleString('en'), name, ...cells])
    }
    await measure('create all', ['apply', file, '--yes'], 1)
    await measure('plan without changes', ['apply', file, '--dry-run'])
    await measure('the same with `--prune`', ['apply', file, '--dry-run', '--prune'])
    await measure('`export --json`', ['export', '--json'])
    await measure('`schemas list`', ['schemas', 'list'])
    await node.end()
  }
  publish('apply', formatCells(['Topics', 'Work', 'Time', "Command's CPU", "Node's CPU"], rows), describeRounds(rounds))
}
