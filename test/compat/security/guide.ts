import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { projectDirectory } from '../broker.js'
import { kcatSuite } from '../suites/kcat.js'
import type { SecurityContext } from './context.js'

/** Follows "Secure one node" of docs/operate/security.md on free ports, then the commands of acls.md. */
export function guideChecks(context: SecurityContext): Promise<void> {
  return check(context, 'the files and commands of docs/operate/security.md work', async () => {
    await kcatSuite.install()
    const port = await freePort(2)
    const blocks = (language: string, page = 'security.md') =>
      readFileSync(join(projectDirectory, 'docs/operate', page), 'utf8')
        .replace(/:909([23])/g, (_, last) => `:${port + Number(last) - 2}`)
        .split(`\`\`\`${language}\n`)
        .slice(1)
        .map(rest => rest.split('```')[0]!)
    const folder = temporaryFolder(context, 'guide')
    for (const [index, name] of ['server', 'kcat', 'admin'].entries())
      writeFileSync(join(folder, `${name}.properties`), blocks('properties')[index]!)
    const prelude = [
      `cd '${folder}'`,
      `ottla() { '${process.execPath}' '${join(projectDirectory, 'dist', 'bundle', 'main.js')}' "$@"; }`,
    ]
    const script = (commands: string) => ['-ec', [...prelude, commands].join('\n')]
    const [start = '', administration = ''] = blocks('sh')
    const node = new Program('security-guide', ['bash', ...script(start)])
    context.defer(() => node.stop('SIGKILL'))
    await eventually(() => runOrThrow('bash', script(administration)), 90_000, 1000)
    const kcat = `kcat -F kcat.properties -b localhost:${port} -t shop-orders`
    assert.equal((await runOrThrow('bash', script(`echo hello | ${kcat} -P\n${kcat} -C -e`))).stdout, 'hello\n')
    // The commands for ACLs set the address and the login for those for quotas.
    const further = blocks('sh', 'acls.md').join('')
    assert.match(
      (await runOrThrow('bash', script(further))).stdout,
      /Created 3 ACLs.*producer_byte_rate +\S+ +52428800/s,
    )
  })
}
