import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { type CodeBlock, examplesOf } from '../../support/markdown.js'
import type { Machine } from './machine.js'

/** The blocks of a page, and which of them have run. */
export class Runbook {
  readonly #page: string
  readonly #blocks: readonly CodeBlock[]
  readonly #used = new Set<CodeBlock>()

  constructor(path = 'docs/operate/operations.md') {
    this.#page = readFileSync(path, 'utf8')
    this.#blocks = examplesOf(this.#page)
  }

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

  /** A command within a sentence counts if a block has it too. A link to another page may name that page's command. */
  expectAllUsed(): void {
    const unused = this.#blocks.filter(block => !this.#used.has(block)).map(({ line }) => `the block in line ${line}`)
    const inline = [...this.#page.matchAll(/(?<!\[)`((?:ottla|systemctl) [^`\n]+)`/g)].map(match => match[1]!)
    assert.deepEqual([...unused, ...inline.filter(text => !this.#blocks.some(({ code }) => code.includes(text)))], [])
  }
}
