/** Runs restores into one broker, in this process. */
import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { after } from 'node:test'
import { batchPositions, recordsCount } from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { readRecords } from '#protocol/records/reader.js'
import { restore } from '#src/cli/restore/restore.js'
import { startBroker } from '#src/index.js'
import type { Client } from '#src/kafka-client/client.js'
import { openStore } from '#src/object-store/open-store.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { TopicRestoreJob } from '#src/tools/restore/job.js'
import { planTopicRestore } from '#src/tools/restore/plan.js'
import { restoreTopics } from '#src/tools/restore/restore-topics.js'
import { PartitionClient } from '../../../compat/backup/partition-client.js'
import { clientOf } from '../../../support/clients/kafka-client.js'
import { saveBackup, THEN, type TopicToSave } from '../../tools/backup/restore/saved.js'
import { parse } from '../admin/dry-program.js'
import { testFolder } from '../admin/folder.js'
import { commandsFor, type RunOptions } from '../admin/run.js'

/** Runs `ottla restore` with the words of the line. */
export async function runRestore(line: string, { input = '', isTTY = false, env, onOutput }: RunOptions = {}) {
  const { reached, output } = parse(`ottla restore ${line}`)
  assert.ok(reached, output)
  const texts = { stdout: '', stderr: '' }
  const collect = (name: keyof typeof texts) =>
    new PassThrough().on('data', chunk => {
      texts[name] += chunk
      onOutput?.(String(chunk))
    })
  const stdio = {
    stdin: Object.assign(Readable.from([input]), { isTTY }),
    stdout: collect('stdout'),
    stderr: collect('stderr'),
  }
  const status = await restore(reached.args[0]!, reached.opts(), stdio, {
    OTTLA_CONFIG_DIR: 'dist/no-profiles',
    ...env,
  })
  return { status, ...texts, text: texts.stdout + texts.stderr }
}

export async function startTarget() {
  const { path } = testFolder()
  const kafka = await startBroker({ options: { 'log.retention.ms': '-1' } })
  const client = await clientOf(kafka.bootstrapServers)
  const reader = new PartitionClient(kafka.bootstrapServers)
  after(() => {
    client.close()
    reader[Symbol.dispose]()
    return kafka.stop()
  })
  /** Lists the start offset, and then each record and marker as OFFSET:VALUE. */
  const readLog = async (topic: string, partition = 0) => {
    const [start, end] = [await reader.offset(topic, partition, 'start'), await reader.offset(topic, partition, 'end')]
    const entries = [`from ${start}`]
    for (let next = start; next < end;) {
      const bytes = await reader.fetch(topic, partition, next)
      for (const at of batchPositions(bytes)) {
        assert.notEqual(recordsCount(bytes, at), 0)
        for (const { offset, value } of readRecords(bytes, at)) {
          if (offset >= start) entries.push(`${offset}:${readControlMarker(bytes, at)?.type ?? Buffer.from(value!)}`)
          next = offset + 1
        }
      }
    }
    return entries.join(' ')
  }
  const newBackups = () => openBackups(mkdtempSync(join(path, 'backups-')), client)
  return { kafka, client, readLog, newBackups, ...commandsFor(kafka) }
}

async function openBackups(folder: string, client: Client) {
  const store = await openStore(folder)
  let sequence = 0
  const job = (topics: readonly string[], changes: Partial<TopicRestoreJob> = {}): TopicRestoreJob => ({
    ...{ client, store, clock: REAL_TIME, selection: { topics, exclude: [] }, as: null, backup: null, at: null },
    ...{ replicationFactor: null, keepsOldRecords: false, restoresGroups: true, restoresSchemas: true },
    ...{ waitsForDeletion: false, bytesPerSecond: Infinity, signal: new AbortController().signal },
    ...{ onProgress() {}, onObstacle() {}, ...changes },
  })
  return {
    folder,
    store,
    job,
    /** Saves the next backup. Backup N is made N hours after THEN. */
    save(topics: Readonly<Record<string, TopicToSave>>, rest: Partial<BackupManifest> = {}) {
      sequence++
      return saveBackup(store, topics, { id: `${sequence}-0123456789ab`, timeMs: THEN + sequence * 3_600_000, ...rest })
    },
    /** Runs the command, and checks its status and output. */
    async expect(flags: string, status = 0, message = /./, options?: RunOptions) {
      const result = await runRestore(`${folder} -b ${client.address} ${flags}`, options)
      assert.equal(result.status, status, result.text)
      assert.match(result.text, message)
      return result
    },
    /** Begins a restore, and interrupts it after its first records. */
    async interrupt(topics: readonly string[], changes: Partial<TopicRestoreJob> = {}) {
      const stop = new AbortController()
      const onProgress: TopicRestoreJob['onProgress'] = ({ step }) =>
        step === 'records' && stop.abort(new Error('stopped'))
      const stopping = job(topics, { ...changes, signal: stop.signal, onProgress })
      await assert.rejects(restoreTopics(stopping, await planTopicRestore(stopping)), /stopped/)
    },
  }
}
