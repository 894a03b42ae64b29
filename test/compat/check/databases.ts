import { chmodSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { Postgres } from '../connect/postgres.js'

/** Gives each check a database of its own. One PostgreSQL server starts at the first use, and stops with the suite. */
export class Databases {
  readonly #folder: string
  #server: Promise<Postgres> | undefined
  #count = 0

  constructor(context: SuiteContext) {
    this.#folder = temporaryFolder(context, 'check-postgres')
    // If the suite runs as root, PostgreSQL runs as another user, who must be able to enter the folder.
    chmodSync(this.#folder, 0o711)
    context.defer(async () => (await this.#server)?.stop())
  }

  /** Creates a database with the empty table `charges`, and calls `body` with the environment for using it. */
  async use<Result>(body: (env: Record<string, string>) => Promise<Result>): Promise<Result> {
    const server = await (this.#server ??= Postgres.start(join(this.#folder, 'server')))
    const name = `billing_${++this.#count}`
    await server.ask(`CREATE DATABASE ${name}`)
    try {
      await server.ask('CREATE TABLE charges (id text PRIMARY KEY)', name)
      return await body({
        DATABASE_URL: `postgres://postgres@127.0.0.1:${server.port}/${name}`,
        // Debian's default `psql` is a Perl wrapper, which costs more CPU time than the query.
        PATH: `${server.programs}${delimiter}${process.env.PATH}`,
      })
    } finally {
      await server.ask(`DROP DATABASE ${name} WITH (FORCE)`)
    }
  }
}
