import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { type EmbeddedBroker, startBroker } from '#src/index.js'
import { scratchFolder } from '../../../../support/system/scratch-folder.js'
import { commandsFor } from '../../../cli/admin/run.js'
import { valuesOf } from '../data/own-nodes.js'

/** A broker that starts several times on one data directory, each time with a seed file. It ends with the test. */
export function seededBroker(t: TestContext, makeDataDirectory = () => scratchFolder(t)) {
  let broker: EmbeddedBroker | undefined
  t.after(() => broker?.close())
  const [dataDirectory, seed] = [makeDataDirectory(), join(scratchFolder(t), 'seed.json')]
  /** What the latest start has logged about the seed. */
  const reports: string[] = []
  const warn = (line: string) => void (line.includes(seed) && reports.push(line))
  const options = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' }
  const addressFor = (line: string) =>
    line.startsWith('schemas') ? `--registry ${broker!.registryUrl}` : `-b ${broker!.bootstrapServers}`
  return {
    reports,
    async start(content: object): Promise<void> {
      await broker?.close()
      reports.length = 0
      writeFileSync(seed, JSON.stringify(content))
      broker = await startBroker({ dataDirectory, seed, options, logger: { warn, info() {}, error() {} } })
    },
    /** Runs a command. It goes to this broker, unless it has an address already. */
    ok: (line: string, options?: { readonly input: string }) =>
      commandsFor(null).ok(/ (-b|--registry) /.test(line) ? line : `${line} ${addressFor(line)}`, options),
    /** The commands in the reports. */
    advice: () => reports.flatMap(line => /: ottla (.*)$/.exec(line)?.[1] ?? []),
    values: async (topic: string) => valuesOf(await broker!.records(topic)),
  }
}
