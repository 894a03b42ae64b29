import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { findSection } from '../../../support/markdown.js'
import { projectDirectory } from '../../broker.js'
import { type Operator, Refusal } from './operator.js'

/** Runs the shell blocks of a page of the manual. A block is named by the anchor of its section and its index there. */
export class Guide {
  readonly operator: Operator
  readonly #page: string
  readonly #variables: Readonly<Record<string, string>>

  constructor(operator: Operator, page: string, variables: Readonly<Record<string, string>>) {
    this.operator = operator
    this.#page = readFileSync(join(projectDirectory, 'docs/operate', page), 'utf8')
    this.#variables = variables
  }

  /** Runs commands that ask nothing, and resolves with the output of each. */
  async read(anchor: string, index = 0): Promise<string[]> {
    const outputs: string[] = []
    for (const [name, ...words] of this.#parseBlock(anchor, index))
      outputs.push(await this.operator.ottla(name!, ...words))
    return outputs
  }

  /** Runs the commands until one fails, and agrees to their questions. */
  async confirm(anchor: string, index = 0): Promise<void> {
    for (const words of this.#parseBlock(anchor, index)) await this.operator.confirm(words.join(' '))
  }

  /** Starts a command that keeps running. The site ends it, and shows its output after a failure. */
  launch(anchor: string, index = 0): void {
    const { site } = this.operator
    const service = site.add(100 + site.nodes.length)
    service.command = [process.execPath, site.script, ...this.#parseBlock(anchor, index)[0]!]
    service.launch()
  }

  /** Repeats a command until it succeeds with this output. */
  waitFor(output: RegExp, anchor: string, index = 0): Promise<void> {
    return this.operator.waitFor(String(output), async () => {
      const [text] = await this.read(anchor, index)
      if (!output.test(text!)) throw new Refusal(text)
      return true
    })
  }

  #parseBlock(anchor: string, index: number): string[][] {
    const block = [...findSection(this.#page, anchor).matchAll(/^```sh\n(.*?)\n```$/gms)][index]
    assert(block !== undefined, `#${anchor} has no block ${index}`)
    const expand = (word: string) =>
      word.replace(/^"\$(\w+)"$/, (_, name) => this.#variables[name] ?? assert.fail(word))
    return block[1]!.split(/(?: &&)?\n */).map(line => {
      assert.match(line, /^ottla /)
      return line.split(' ').slice(1).map(expand)
    })
  }
}
