import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { systemPackages } from '../cache.js'

const VERSIONS = '/usr/lib/postgresql'

export async function installPostgres(): Promise<void> {
  await systemPackages([{ packages: ['postgresql'], present: async () => newestVersion() !== undefined }])
}

function newestVersion(): string | undefined {
  try {
    // The client package alone also creates a folder for its version.
    return readdirSync(VERSIONS)
      .filter(version => existsSync(join(VERSIONS, version, 'bin', 'initdb')))
      .sort((a, b) => Number(b) - Number(a))[0]
  } catch {
    return undefined
  }
}

/** A PostgreSQL server on loopback that accepts the user `postgres` without a password. */
export class Postgres {
  readonly port: number
  /** The folder with `psql` and the other programs. */
  readonly programs: string
  #server: Program | undefined

  private constructor(port: number) {
    this.port = port
    this.programs = join(VERSIONS, newestVersion()!, 'bin')
  }

  /** `folder` must not exist. The server owns it. */
  static async start(folder: string): Promise<Postgres> {
    const postgres = new Postgres(await freePort())
    const data = join(folder, 'data')
    await runOrThrow('install', ['-d', '-m', '700', ...(isRoot() ? ['-o', 'postgres'] : []), folder])
    const [initdb = '', ...args] = postgres.#command('initdb', ['-D', data, '-U', 'postgres', '-A', 'trust', '-N'])
    await runOrThrow(initdb, args, { cwd: folder, timeoutMs: 60_000 })
    const settings = [
      'wal_level=logical',
      'listen_addresses=127.0.0.1',
      `unix_socket_directories=${folder}`,
      'fsync=off',
      'max_connections=200',
    ]
    const options = ['-D', data, '-p', String(postgres.port), ...settings.flatMap(setting => ['-c', setting])]
    postgres.#server = new Program('postgres', postgres.#command('postgres', options))
    await eventually(async () => {
      postgres.#server!.assertRunning()
      await postgres.ask('SELECT 1')
    }, 30_000)
    return postgres
  }

  /** Runs SQL commands and returns the rows as text. */
  async ask(sql: string, database = 'postgres'): Promise<string> {
    const target = ['-h', '127.0.0.1', '-p', String(this.port), '-U', 'postgres', '-d', database]
    const { stdout } = await runOrThrow(join(this.programs, 'psql'), [...target, '-qAt', '-c', sql], {
      timeoutMs: 1_200_000,
    })
    return stdout.trim()
  }

  /** Shuts down at once. Unlike `kill`, this also frees the server's shared memory. */
  async stop(): Promise<void> {
    await this.#server?.stop('SIGQUIT')
  }

  async kill(): Promise<void> {
    await this.#server?.ended(0)
  }

  /** PostgreSQL refuses to run as root. */
  #command(name: string, args: readonly string[]): string[] {
    const asPostgres = isRoot() ? ['setpriv', '--reuid=postgres', '--regid=postgres', '--clear-groups'] : []
    return [...asPostgres, join(this.programs, name), ...args]
  }
}

function isRoot(): boolean {
  return process.getuid?.() === 0
}
