import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { oracleScript, projectDirectory } from '../broker.js'
import { freeBlock } from '../cluster/ports.js'
import { runOrThrow } from '../process.js'
import { Program } from '../program.js'
import { check, eventually } from '../suite.js'
import { kcatSuite } from '../suites/kcat.js'
import type { SecurityContext } from './context.js'

/** Follows the section "One node" of docs/security.md, on free ports. */
export function guideChecks(context: SecurityContext): Promise<void> {
  return check(context, 'the files and commands of docs/security.md work', async () => {
    await kcatSuite.install()
    const port = await freeBlock(2)
    const page = readFileSync(join(projectDirectory, 'docs', 'security.md'), 'utf8').replace(
      /:909([23])/g,
      (_, last) => `:${port + Number(last) - 2}`,
    )
    const blocks = (language: string) =>
      page
        .split(`\`\`\`${language}\n`)
        .slice(1)
        .map(rest => rest.split('```')[0]!)
    const folder = mkdtempSync(join(tmpdir(), 'ottla-guide-'))
    for (const [index, name] of ['server', 'kcat', 'admin'].entries())
      writeFileSync(join(folder, `${name}.properties`), blocks('properties')[index]!)
    const prelude = [
      `cd '${folder}'`,
      `ottla() { '${process.execPath}' '${join(projectDirectory, 'dist', 'bundle', 'main.js')}' "$@"; }`,
      ...['acls', 'configs'].map(
        tool => `kafka-${tool}.sh() { KAFKA_HEAP=-XX:TieredStopAtLevel=1 bash '${oracleScript}' tool ${tool} "$@"; }`,
      ),
    ]
    const script = (commands: string) => ['-ec', [...prelude, commands].join('\n')]
    const [start = '', administration = ''] = blocks('sh')
    const node = new Program('security-guide', ['bash', ...script(start)])
    try {
      await eventually(() => runOrThrow('bash', script(administration)), 90_000, 1000)
      const kcat = `kcat -F kcat.properties -b localhost:${port} -t shop-orders`
      assert.equal((await runOrThrow('bash', script(`echo hello | ${kcat} -P\n${kcat} -C -e`))).stdout, 'hello\n')
    } finally {
      await node.ended(0)
      rmSync(folder, { recursive: true, force: true })
    }
  })
}
