import { entryOf } from '../../../base/lists.js'
import type { TaskSet } from '../assignors/assignor.js'
import { forEachTask, type TaskRole } from './tasks.js'

const NOBODY: readonly string[] = []

/**
 * Tracks which Streams processes hold each task. A member holds a task from its assignment until it is revoked. Even an
 * active task needs a list of holders, because it can briefly have two while a compacted log is replayed.
 */
export class TaskHolders {
  readonly #byRole: Record<TaskRole, Map<string, Map<number, readonly string[]>>> = {
    active: new Map(),
    standby: new Map(),
    warmup: new Map(),
  }

  processesOf(role: TaskRole, subtopologyId: string, partition: number): readonly string[] {
    return this.#byRole[role].get(subtopologyId)?.get(partition) ?? NOBODY
  }

  add(tasks: TaskSet, processId: string): void {
    const alone = [processId]
    forEachTask(tasks, (role, id, partition) => {
      const byPartition = entryOf(this.#byRole[role], id, () => new Map<number, readonly string[]>())
      byPartition.set(partition, byPartition.get(partition)?.concat(alone) ?? alone)
    })
  }

  /** Reverses an `add` with the same arguments. */
  remove(tasks: TaskSet, processId: string): void {
    forEachTask(tasks, (role, id, partition) => {
      const byPartition = this.#byRole[role].get(id)!
      const processes = byPartition.get(partition)!
      if (processes.length > 1) byPartition.set(partition, processes.toSpliced(processes.indexOf(processId), 1))
      else byPartition.delete(partition)
      if (byPartition.size === 0) this.#byRole[role].delete(id)
    })
  }
}
