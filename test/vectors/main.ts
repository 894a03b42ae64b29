import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { check } from '../harness/checks.js'
import { UsageError } from '../harness/flags.js'
import { defineSuite, exitAfterOutput } from '../harness/suite.js'
import { checkMessageVector, type MessageVector } from '../support/message-vectors.js'
import { checkRecordVector, type RecordVector } from '../support/record-vectors.js'

const DIFFERENCES_SHOWN = 20

function linesOf(file: string): string[] {
  const content = readFileSync(file)
  const isGzip = content[0] === 0x1f && content[1] === 0x8b
  const text = (isGzip ? gunzipSync(content) : content).toString('utf8')
  return text.split('\n').filter(line => line.trim() !== '')
}

async function checkVector(line: string): Promise<{ name: string; difference: string | null }> {
  let vector: MessageVector | RecordVector
  try {
    vector = JSON.parse(line)
  } catch (error) {
    return { name: line.slice(0, 60), difference: String(error) }
  }
  if ('batches' in vector) return { name: vector.name, difference: await checkRecordVector(vector) }
  if ('json' in vector && 'version' in vector) {
    return { name: `${vector.name} v${vector.version}`, difference: checkMessageVector(vector) }
  }
  return { name: line.slice(0, 60), difference: 'neither a message vector (json, version) nor a record vector (batches)' }
}

await defineSuite({
  about: 'Checks files of vectors (.jsonl or .jsonl.gz) for messages or records, and prints the first differences.',
  operands: 'FILE...',
  run: async (context, { operands }) => {
    if (operands.length === 0) throw new UsageError('name at least one file of vectors')
    let [passed, failed] = [0, 0]
    for (const file of operands) {
      const lines = linesOf(file)
      await check(context, basename(file), async () => {
        const differences: string[] = []
        for (const line of lines) {
          const { name, difference } = await checkVector(line).catch(error => ({ name: line.slice(0, 60), difference: error }))
          if (difference !== null) differences.push(`${name}: ${difference}`)
        }
        passed += lines.length - differences.length
        failed += differences.length
        if (differences.length > 0) throw new Error(differences.slice(0, DIFFERENCES_SHOWN).join('\n'))
      })
    }

    // Print the numbers of vectors instead of the usual summary, which counts checks. Scripts parse this line.
    console.log(`${passed} passed, ${failed} failed`)
    await exitAfterOutput(failed > 0 || passed === 0 ? 1 : 0)
  },
})('npm run vectors --', process.argv.slice(2))
