import assert from 'node:assert/strict'
import { check, type SuiteContext } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { page } from '../../src/cli/admin/manual.js'
import { eventually } from '../../support/wait.js'
import { succeeds, systemPackages } from '../cache.js'

interface Place {
  readonly cwd: string
  readonly env: Readonly<Record<string, string>>
}

/** The line that docs/use/cli.md gives for the startup file of a shell. */
function setupOf(shell: string): string {
  return new RegExp(`^\\| ${shell} .*\`(.+)\` \\|$`, 'm').exec(page)![1]!.replace('\\|', '|')
}

/** Needs the topics of the examples. */
export async function checkShells(context: SuiteContext, { cwd, env }: Place): Promise<void> {
  await systemPackages(
    ['zsh', 'fish'].map(name => ({ packages: [name], present: () => succeeds(name, ['--version']) })),
  )
  const shells = { bash: ['bash --norc', ''], zsh: ['zsh -f', 'autoload compinit; compinit -u; '] } as const
  for (const [name, [command, before]] of Object.entries(shells)) {
    await check(context, `Tab completes commands, options, topics and files in ${name}`, async () => {
      // `script` gives the shell a terminal.
      const shell = new Program(name, ['script', '-qc', command, '/dev/null'], { cwd, env: { ...env, TERM: 'xterm' } })
      const type = (keys: string, expected: RegExp) => {
        shell.writeLine(keys)
        return eventually(async () => assert.match(shell.output(), expected), 60_000)
      }
      try {
        await type(`${before}${setupOf(name)}; echo ready$?`, /ready0/)
        await type(`ottla prod\t-b ${context.bootstrap} ima\t--ra\t--file log\t`, /Wrote 1 record to images/)
      } finally {
        shell.writeLine('exit')
        await shell.ended(10_000)
      }
    })
  }
  await check(context, 'fish completes commands, options, topics and files', async () => {
    const lines = ['prod', 'produce ima', 'produce images --ra', 'produce images --file log', 'consume --from ']
    const script = [setupOf('fish'), ...lines.map(line => `complete -C 'ottla ${line}'`)].join('\n')
    const { stdout } = await runOrThrow('fish', ['-c', script], { cwd, env })
    assert.deepEqual(stdout.match(/^\S+/gm), ['produce', 'images', '--raw', 'logo.png', 'earliest', 'latest'])
  })
}
