/** Runs the `console` examples of the manual, in their order, with bash and the bundled command. */
import { execFile, execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'

export const page = readFileSync('docs/use/cli.md', 'utf8')

/** Later files use the topics, groups and users of earlier ones. The last covers commands that no page shows. */
const LATER_FILES = ['docs/use/records.md', 'docs/use/groups.md', 'test/src/cli/admin/more-examples.txt']
const allPages = page + LATER_FILES.map(path => readFileSync(path, 'utf8')).join('')

export const examples = [...allPages.matchAll(/^\$ (.*)\n((?:(?!\$ |```).*\n)*)/gm)].map(match => ({
  command: match[1]!,
  output: match[2]!,
}))

/** Replaces what differs from run to run. */
export function stable(output: string): string {
  const text = output
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z|\b\d{13}\b/g, 'TIME')
    .replace(/^Cluster [\w-]{22}$/m, 'Cluster ID')
    .replace(/localhost:\d+/g, 'ADDRESS')
    .replace(/(leader +0) +\d+$/m, '$1 OFFSET')
    .replace(/[\d.]+ [MGTP]iB +\/.*/, 'FREE PATH')
  return text === output ? text : text.replace(/ +/g, ' ')
}

/** A folder with the files of the examples and with `ottla`, and the options of a node that fits them. */
export function prepareExamples(port: number, controllerPort: number, securePort: number) {
  const cwd = mkdtempSync(join(tmpdir(), 'ottla-cli-'))
  const script = `#!/bin/sh\nexec "${process.execPath}" "${resolve('dist/bundle/main.js')}" "$@"\n`
  writeFileSync(join(cwd, 'ottla'), script, { mode: 0o755 })
  writeFileSync(join(cwd, 'client.properties'), /```properties\n([^`]*)/.exec(page)![1]!)
  execFileSync(join(cwd, 'ottla'), ['certificates', '--node', 'node=localhost'], { cwd })
  const env = { PATH: cwd + delimiter + process.env.PATH, HOME: cwd, OTTLA_BOOTSTRAP_SERVER: `localhost:${port}` }
  const listeners = `PLAINTEXT://localhost:${port},SASL_SSL://localhost:${securePort}`
  return {
    cwd,
    env,
    options: [
      `listeners=${listeners},CONTROLLER://localhost:${controllerPort}`,
      `advertised.listeners=${listeners}`,
      `controller.quorum.voters=1@localhost:${controllerPort}`,
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL',
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${join(cwd, 'certificates', 'node.pem')}`,
      'sasl.enabled.mechanisms=SCRAM-SHA-512',
      'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;',
      `authorizer.class.name=${STANDARD_AUTHORIZER}`,
      'super.users=User:ANONYMOUS',
      'offsets.topic.num.partitions=1',
    ],
    /** Resolves with both outputs. Rejects if a part of the command fails. */
    async shell(command: string): Promise<string> {
      const line = `exec 2>&1 </dev/null; ${command.replace('localhost:9094', `localhost:${securePort}`)}`
      try {
        return (
          await promisify(execFile)('bash', ['--norc', '-o', 'pipefail', '-c', line], { cwd, env, timeout: 120_000 })
        ).stdout
      } catch (error) {
        throw new Error(`${command} failed:\n${(error as { stdout: string }).stdout}`)
      }
    },
    remove: () => rmSync(cwd, { recursive: true, force: true }),
  }
}
