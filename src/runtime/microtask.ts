const settled = Promise.resolve()

/** Runs `task` as a microtask. Unlike `queueMicrotask`, this still works when a test library fakes timers. */
export function startMicrotask(task: () => void): void {
  void settled.then(task)
}
