import { PassThrough } from 'node:stream'
import { runTool } from '#src/cli/container/kafka-tools/run-tool.js'

/** Runs `kafka-TOOL` in this process. With `typed`, standard input is a terminal in which the user types that text. */
export async function runScript(tool: string, args: readonly string[], typed?: string) {
  const stream = () => new PassThrough({ highWaterMark: 1 << 20, encoding: 'utf8' })
  const stdio = { stdin: Object.assign(stream(), { isTTY: typed !== undefined }), stdout: stream(), stderr: stream() }
  if (typed !== undefined) stdio.stdin.write(typed)
  const code = await runTool(`kafka-${tool}`, args, stdio)
  return { code, stdout: String(stdio.stdout.read() ?? ''), stderr: String(stdio.stderr.read() ?? '') }
}
