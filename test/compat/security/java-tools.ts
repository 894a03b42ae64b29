import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Finished, outputOf, run } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { oracleScript } from '../broker.js'
import { jaas } from '../jaas.js'
import { ToolServer } from '../tool-server.js'
import type { Login } from './login.js'
import { PREFIX } from './plan.js'

interface Extras {
  readonly input?: string
  /** More lines for the file of `--command-config`. */
  readonly settings?: readonly string[]
  readonly isController?: boolean
}

/** Runs Kafka's tools with `--command-config`, all in one Java process. A command is split at blanks. */
export class JavaTools {
  readonly #folder = mkdtempSync(join(tmpdir(), 'ottla-tools-'))
  #server = new ToolServer()
  #files = 0

  /** Later tools run in a new Java process with these flags. */
  restart(flags: readonly string[]): void {
    this.#server.end()
    this.#server = new ToolServer(flags)
  }

  /** Writes a file and returns its path. */
  file(text: string): string {
    const path = join(this.#folder, String(++this.#files))
    writeFileSync(path, text)
    return path
  }

  run(
    login: Login,
    command: string,
    { input = '', settings = [], isController = false }: Extras = {},
  ): Promise<Finished> {
    const [tool = '', ...args] = command.split(' ')
    const file = this.file([...settingsOf(login), ...settings].join('\n'))
    const access = [
      isController ? '--bootstrap-controller' : '--bootstrap-server',
      login.bootstrap,
      '--command-config',
      file,
    ]
    // This tool sends its last records when its process ends.
    if (tool === 'verifiable-producer') return run('bash', [oracleScript, 'tool', tool, ...access, ...args])
    // Tools with subcommands expect these options first. Only `cluster` expects them last.
    return this.#server.run(tool, tool === 'cluster' ? [...args, ...access] : [...access, ...args], {
      input,
      timeoutMs: 120_000,
    })
  }

  /** Returns the output of a command that must succeed. */
  async succeed(login: Login, command: string, extras?: Extras): Promise<string> {
    return outputOf(command, await this.run(login, command, extras))
  }

  /** Repeats a command until it prints this text. Brokers learn of a change only after its response. */
  async untilPrints(login: Login, command: string, expected: RegExp): Promise<void> {
    await eventually(async () => assert.match(await this.succeed(login, command), expected), 60_000)
  }

  /** Runs a command that must fail with this message. */
  async fail(login: Login, command: string, expected: RegExp): Promise<void> {
    const finished = await this.run(login, command)
    assert.match(finished.stdout + finished.stderr, expected)
    assert.notEqual(finished.code, 0, command)
  }

  /** Lets alice use the topics, groups and transactional ids that start with `PREFIX`. */
  async allowAlice(admin: Login): Promise<void> {
    const resources = `--resource-pattern-type prefixed --topic ${PREFIX} --group ${PREFIX} --transactional-id ${PREFIX}`
    await this.succeed(admin, `acls --add --allow-principal User:alice --operation All ${resources}`)
    await this.untilPrints(admin, 'acls --list', /(principal=User:alice.*){3}/s)
  }

  /** Lets the broker create its offsets topic. Clients without retries would fail while it does. */
  async untilGroupsWork(login: Login): Promise<void> {
    const { stdout, stderr } = await this.run(login, `consumer-groups --describe --group ${PREFIX}none`)
    assert.match(stdout + stderr, /not found|does not exist/)
  }

  /** Creates a delegation token, and returns a login with it when the broker knows it. */
  async createToken(owner: Login, flags = ''): Promise<Login> {
    const output = await this.succeed(owner, `delegation-tokens --create --max-life-time-period -1 ${flags}`.trim())
    const [, user, password, principal] = /^([\w-]{22}) +(\S+==) +(\S+)/m.exec(output) ?? assert.fail(output)
    await this.untilPrints(owner, `delegation-tokens --describe --owner-principal ${principal}`, new RegExp(user!))
    return { ...owner, mechanism: 'SCRAM-SHA-256', user: user!, password: password!, isDelegated: true }
  }

  end(): void {
    this.#server.end()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

/** Returns the settings of a Java client. */
function settingsOf({ ca, certificate, mechanism, user = '', password = '', isDelegated, tokenUrl }: Login): string[] {
  const lines = ['ssl.truststore.type=PEM', `ssl.truststore.location=${ca}`]
  if (certificate !== undefined) lines.push('ssl.keystore.type=PEM', `ssl.keystore.location=${certificate}.pem`)
  if (mechanism === undefined) return [...lines, 'security.protocol=SSL']
  lines.push('security.protocol=SASL_SSL', `sasl.mechanism=${mechanism}`)
  if (mechanism !== 'OAUTHBEARER') {
    return [
      ...lines,
      `sasl.jaas.config=${jaas(mechanism, { username: user, password, ...(isDelegated ? { tokenauth: 'true' } : {}) })}`,
    ]
  }
  return [
    ...lines,
    `sasl.jaas.config=${jaas(mechanism)}`,
    'sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler',
    `sasl.oauthbearer.token.endpoint.url=${tokenUrl}`,
    'sasl.oauthbearer.client.credentials.client.id=shop',
    'sasl.oauthbearer.client.credentials.client.secret=secret',
  ]
}
