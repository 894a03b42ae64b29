import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { CheckReport } from '#src/index.js'
import { describeEnd, run } from '../../harness/process.js'
import { newNode, npmPackages, pythonPackages } from '../cache.js'
import { versions } from '../versions.js'

export const OTTLA = resolve('dist/bundle/main.cjs')
const STATUSES = { pass: 0, fail: 1, 'not shown': 3 }

/** The programs that run the consumers. */
export interface Tools {
  readonly node: string
  readonly python: string
  readonly packages: string
}

export async function installTools(): Promise<Tools> {
  const { kafkajs, platformatic, kafkats, confluentKafka, aiokafka, faststream, kafkaPython } = versions
  const forNode = { kafkajs, '@platformatic/kafka': platformatic, '@kafkats/client': kafkats }
  const forPython = { 'confluent-kafka': confluentKafka, aiokafka, faststream, 'kafka-python': kafkaPython }
  return {
    node: await newNode(),
    python: await pythonPackages('check', forPython),
    packages: await npmPackages('check', forNode),
  }
}

/** A folder with the consumers, in which one check runs. */
export class Project {
  readonly folder: string
  readonly #tools: Tools

  constructor(root: string, tools: Tools, files: Readonly<Record<string, string>> = {}) {
    this.folder = mkdtempSync(join(root, 'project-'))
    this.#tools = tools
    cpSync('test/compat/check/consumers', this.folder, { recursive: true })
    symlinkSync(join(tools.packages, 'node_modules'), join(this.folder, 'node_modules'))
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text)
  }

  /** Turns 'kafkajs.mjs default' into a command. */
  commandOf(consumer: string): string[] {
    return [consumer.includes('.py') ? this.#tools.python : this.#tools.node, ...consumer.split(' ')]
  }

  /** Runs `ottla check`, and checks its exit status and that it leaves no process behind. */
  async check(command: readonly string[], flags = '--done done.txt'): Promise<CheckReport> {
    const args = [OTTLA, ...`check --topic orders --group billing --json ${flags} --`.split(' '), ...command]
    const env = { NODE_EXTRA_CA_CERTS: undefined, KAFKAJS_NO_PARTITIONER_WARNING: '1' }
    const finished = await run(process.execPath, args, { cwd: this.folder, env, timeoutMs: 300_000 })
    assert.match(finished.stdout, /^\{"verdict"/, describeEnd(finished))
    const report: CheckReport = JSON.parse(finished.stdout)
    assert.equal(finished.code, STATUSES[report.verdict], describeEnd(finished))
    assert.deepEqual(this.processes(), [])
    return report
  }

  /** Returns the command lines of the processes that work in the folder. */
  processes(): string[] {
    return readdirSync('/proc').flatMap(id => {
      try {
        return readlinkSync(`/proc/${id}/cwd`) === this.folder ? readFileSync(`/proc/${id}/cmdline`, 'utf8') || [] : []
      } catch {
        return []
      }
    })
  }
}
