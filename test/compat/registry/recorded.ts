import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compatDirectory } from '../broker.js'

const pathOf = (name: string) => join(compatDirectory, 'registry', 'recorded', `${name}.jsonl`)

export function readRecorded<Line>(name: string): Line[] {
  return readFileSync(pathOf(name), 'utf8')
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
}

export function writeRecorded(name: string, lines: readonly unknown[]): void {
  writeFileSync(pathOf(name), lines.map(line => `${JSON.stringify(line)}\n`).join(''))
}
