import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectDirectory } from '../broker.js'

const PAGE = join(projectDirectory, 'docs/reference/client-logins.md')
const SECTION = /(?<=<!-- clients -->\n).*(?=<!-- \/clients -->)/s

const PLAIN_REASON = 'Authentication failed: Invalid username or password'
const SCRAM_REASON = 'Authentication failed during authentication due to invalid credentials with SASL mechanism'

/** The broker's message for wrong credentials. Most clients repeat it, so the page shows it only once. */
const REASONS: Readonly<Record<string, string>> = {
  PLAIN: PLAIN_REASON,
  'SCRAM-SHA-256': `${SCRAM_REASON} SCRAM-SHA-256`,
  'SCRAM-SHA-512': `${SCRAM_REASON} SCRAM-SHA-512`,
  'delegation token': `${SCRAM_REASON} SCRAM-SHA-256`,
}
const LEGEND = [
  `With PLAIN, \`REASON\` stands for \`${PLAIN_REASON}\`. Otherwise it stands for`,
  `\`${SCRAM_REASON}\` and the SCRAM mechanism's name.`,
]
const UNSUPPORTED = 'not supported by the client'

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

  addUnsupported(client: string, mechanism: string): void {
    this.addNote(client, mechanism, 'all', UNSUPPORTED)
  }

  /** Adds a client's message without its addresses and durations, which change from run to run. */
  addMessage(client: string, mechanism: string, name: string, message: string): void {
    const stable = message
      .replace(/^\w+:\/\/\S+ /, '')
      .replace(/ \(after \d+ms in state .*$/, '')
      .replace(/(localhost|127\.0\.0\.1):\d+/g, 'HOST:PORT')
    const reason = REASONS[mechanism]
    this.addNote(client, mechanism, name, `\`${reason === undefined ? stable : stable.replace(reason, 'REASON')}\``)
  }

  /** Joins the cases, mechanisms and clients that have the same outcome, and keeps the rows of a case together. */
  render(): string {
    const supported = this.#rows.filter(({ outcome }) => outcome !== UNSUPPORTED)
    const byClient = merge(merge(this.#rows, 'name'), 'mechanism').map(row => {
      const ofClient = supported.filter(({ client }) => client === row.client)
      return abbreviate(row, 'mechanism', ofClient)
    })
    const rows = merge(byClient, 'client').map(row => abbreviate(row, 'client', this.#rows))
    const lines = [...new Set(rows.map(({ name }) => name))]
      .flatMap(name => rows.filter(row => row.name === name))
      .map(({ client, mechanism, name, outcome }) => `| ${name} | ${mechanism} | ${client} | ${outcome} |`)
    const head = ['| Case | Mechanism | Client | Outcome or message |', '|---|---|---|---|']
    return [...LEGEND, '', ...head, ...lines, ''].join('\n')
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

/** Writes "all" into a column that lists every value that these rows have there. */
function abbreviate(row: Row, column: keyof Row, rows: readonly Row[]): Row {
  const all = [...new Set(rows.map(other => other[column]))].join(', ')
  return row[column] === all ? { ...row, [column]: 'all' } : row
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
