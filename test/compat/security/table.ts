import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectDirectory } from '../broker.js'

const PAGE = join(projectDirectory, 'docs/reference/client-logins.md')
const SECTION = /(?<=<!-- clients -->\n).*(?=<!-- \/clients -->)/s

interface Row {
  readonly client: string
  readonly mechanism: string
  readonly name: string
  readonly outcome: string
}

/** The table in docs/reference/client-logins.md of what each client shows. */
export class ClientTable {
  readonly #rows: Row[] = []

  addNote(client: string, mechanism: string, name: string, outcome: string): void {
    this.#rows.push({ client, mechanism, name, outcome })
  }

  /** Adds a client's message without its addresses and durations, which change from run to run. */
  addMessage(client: string, mechanism: string, name: string, message: string): void {
    const stable = message
      .replace(/^\w+:\/\/\S+ /, '')
      .replace(/ \(after \d+ms in state .*$/, '')
      .replace(/(localhost|127\.0\.0\.1):\d+/g, 'HOST:PORT')
    this.addNote(client, mechanism, name, `\`${stable}\``)
  }

  render(): string {
    const rows = merge(merge(this.#rows, 'name'), 'mechanism')
    const lines = rows.map(
      ({ client, mechanism, name, outcome }) => `| ${client} | ${mechanism} | ${name} | ${outcome} |`,
    )
    return ['| Client | Mechanism | Case | Outcome or message |', '|---|---|---|---|', ...lines, ''].join('\n')
  }

  /** Throws if the page has another table. With UPDATE=1, rewrites it first. */
  compareWithDocs(): void {
    const page = () => readFileSync(PAGE, 'utf8')
    if (process.env.UPDATE === '1')
      writeFileSync(
        PAGE,
        page().replace(SECTION, () => this.render()),
      )
    assert.deepEqual(this.render().split('\n'), SECTION.exec(page())?.[0].split('\n'))
  }
}

/** Joins rows that differ only in one column. */
function merge(rows: readonly Row[], column: keyof Row): Row[] {
  const merged = new Map<string, Row>()
  for (const row of rows) {
    const key = JSON.stringify({ ...row, [column]: '' })
    const before = merged.get(key)
    merged.set(key, before === undefined ? row : { ...row, [column]: `${before[column]}, ${row[column]}` })
  }
  return [...merged.values()]
}
