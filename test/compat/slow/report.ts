import type { Subject } from './cluster.js'

/** A row of the suite. */
export interface Case {
  readonly name: string
  readonly about: string
  /** The default number of runs. */
  readonly runs: number
  readonly run: (subject: Subject, runs: number, report: Report) => Promise<void>
}

/** What one run of a case has measured. */
export class Run {
  readonly figures = new Map<string, string | number>()
  /** Limits of time or of unrest that were exceeded. */
  readonly misses: string[] = []
  readonly notes: string[] = []

  figure(name: string, value: string | number): void {
    this.figures.set(name, typeof value === 'number' ? Math.round(value) : value)
  }

  missed(text: string): void {
    this.misses.push(text)
  }

  note(text: string): void {
    this.notes.push(text)
  }
}

/** The runs of one case. What must never happen, such as a lost record, is thrown instead and ends the case. */
export class Report {
  readonly runs: Run[] = []
  readonly #name: string

  constructor(name: string) {
    this.#name = name
  }

  /** Makes a run, and prints it when it has ended. */
  async measure(body: (run: Run) => Promise<void> | void): Promise<void> {
    const run = new Run()
    this.runs.push(run)
    try {
      await body(run)
    } finally {
      const figures = [...run.figures].map(pair => pair.join(' ')).join(', ')
      console.log(`${this.#name} ${this.runs.length}: ${figures}`)
      for (const text of run.misses) console.log(`    MISSED ${text}`)
      for (const text of run.notes) console.log(`    ${text}`)
    }
  }

  table(): string[] {
    const names = [...new Set(this.runs.flatMap(run => [...run.figures.keys()]))]
    const rows = [
      [...names, 'limits'],
      ...this.runs.map(({ figures, misses }) => [
        ...names.map(name => String(figures.get(name) ?? '')),
        misses.length === 0 ? 'met' : 'MISSED',
      ]),
    ]
    const widths = rows[0]!.map((_, column) => Math.max(...rows.map(row => row[column]!.length)))
    return rows.map(row => row.map((cell, column) => cell.padStart(widths[column]!)).join('  '))
  }
}
