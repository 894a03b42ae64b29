import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { type CodeBlock, examplesOf } from '../../support/markdown.js'
import type { Machine } from './machine.js'

/** The blocks of docs/operate/operations.md, and which of them have run. */
export class Runbook {
  readonly #page = readFileSync('docs/operate/operations.md', 'utf8')
  readonly #blocks = examplesOf(this.#page)
  readonly #used = new Set<CodeBlock>()

  /** The text of a block of a section, counted from 0. */
  text(section: string, index: number): string {
    const block = this.#blocks.filter(one => one.section === section)[index]
    assert.ok(block, `the section '${section}' has no block ${index}`)
    this.#used.add(block)
    return block.code
  }

  run(section: string, index: number, machine: Machine): Promise<string> {
    return machine.type(this.text(section, index))
  }

  /** A command within a sentence counts if a block has it too. */
  expectAllUsed(): void {
    const unused = this.#blocks.filter(block => !this.#used.has(block)).map(({ line }) => `the block in line ${line}`)
    const inline = [...this.#page.matchAll(/`((?:ottla|systemctl) [^`\n]+)`/g)].map(match => match[1]!)
    assert.deepEqual([...unused, ...inline.filter(text => !this.#blocks.some(({ code }) => code.includes(text)))], [])
  }
}
