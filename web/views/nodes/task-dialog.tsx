import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { BalanceTask, MoveLimits, TaskPreview } from '#src/services/console/api/nodes/types.js'
import { api, Dialog, DialogButton, formatDuration, Loaded, Select, TextField, useData } from '../../ui/index.js'
import { PlanView } from './plan-view.js'

const MIB = 1024 ** 2
const KINDS = [
  { value: 'balance', label: 'Replicas, leaders and bytes' },
  { value: 'leaders', label: 'Only leaders (copies no data)' },
] as const

export function placeName({ broker, directory }: { broker: number; directory?: string | undefined }): string {
  return directory === undefined ? `broker ${broker}` : `${directory} of broker ${broker}`
}

interface TaskButtonProps {
  task: BalanceTask
  /** The throttle and parallelism of an earlier run, used as defaults when continuing it. */
  pace?: MoveLimits
  isSmall?: boolean
  /** The button's name for screen readers. Needed if its visible text does not name the task. */
  label?: string
  children: ComponentChildren
}

export function TaskButton({ task, pace, isSmall, label, children }: TaskButtonProps) {
  const dialog = (close: () => void) => <TaskDialog first={task} pace={pace} onClose={close} />
  return (
    <DialogButton writes isSmall={isSmall} aria-label={label} dialog={dialog}>
      {children}
    </DialogButton>
  )
}

/** The text of the throttle and parallelism fields. */
type PaceTexts = Readonly<Record<keyof MoveLimits, string>>

export function TaskDialog({ first, pace, onClose }: { first: BalanceTask; pace?: MoveLimits; onClose(): void }) {
  const [task, setTask] = useState(first)
  const preview = useData<TaskPreview>(`/api/nodes/run/preview?task=${encodeURIComponent(JSON.stringify(task))}`)
  const [typed, setTyped] = useState<PaceTexts | null>(null)
  const usual = pace ?? preview.data?.defaults
  const texts = typed ?? {
    throttle: usual?.throttle ? `${Number((usual.throttle / MIB).toFixed(4))}` : '',
    parallel: `${usual?.parallel}`,
  }
  const start = async () => {
    const throttle = task.kind === 'leaders' ? null : throttleOf(texts)
    const request = { task, throttle, parallel: Number(texts.parallel), previewedBytes: preview.data!.copiedBytes }
    await api('POST', '/api/nodes/run', request).catch(error => {
      preview.reload()
      throw error
    })
  }
  const isDrain = task.kind === 'drain'
  return (
    <Dialog
      title={isDrain ? `Drain ${placeName(task)}` : 'Balance the cluster'}
      isWide
      submitLabel={isDrain ? 'Start to drain' : 'Start to balance'}
      canSubmit={preview.data?.obstacles.length === 0}
      onSubmit={start}
      onClose={onClose}
    >
      {isDrain ? (
        <p>This cordons {placeName(task)}, so that it gets no new replicas, and moves all its replicas away.</p>
      ) : (
        <Select label="Even out" options={KINDS} value={task.kind} onChange={kind => setTask({ kind })} />
      )}
      <Loaded of={preview}>
        {plan => (
          <>
            <PlanView of={plan} />
            {plan.moveCount + plan.movingCount > 0 && task.kind !== 'leaders' && (
              <PaceFields texts={texts} busiestBytes={plan.busiestBytes} onChange={setTyped} />
            )}
          </>
        )}
      </Loaded>
    </Dialog>
  )
}

function throttleOf({ throttle }: PaceTexts): number | null {
  return throttle === '' ? null : Math.round(Number(throttle) * MIB)
}

function PaceFields({
  texts,
  busiestBytes,
  onChange,
}: {
  texts: PaceTexts
  busiestBytes: number
  onChange(texts: PaceTexts): void
}) {
  const throttle = throttleOf(texts)
  const estimate =
    throttle && busiestBytes ? ` Copying takes about ${formatDuration(1000 * Math.ceil(busiestBytes / throttle))}.` : ''
  return (
    <div class="fields">
      <TextField
        label="Throttle in MiB/s"
        hint={`The limit for each broker. Leave it empty for no throttle.${estimate}`}
        type="number"
        min={0.001}
        step="any"
        placeholder="None"
        value={texts.throttle}
        onChange={text => onChange({ ...texts, throttle: text })}
      />
      <TextField
        label="Parallel moves"
        hint="How many partitions may move at the same time."
        type="number"
        required
        min={1}
        value={texts.parallel}
        onChange={text => onChange({ ...texts, parallel: text })}
      />
    </div>
  )
}
