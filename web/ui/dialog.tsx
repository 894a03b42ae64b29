import type { VNode } from 'preact'
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { messageOf } from './api.js'
import { useCluster } from './cluster.js'
import { refreshAll } from './data.js'
import { Button, type ButtonProps, Form, type FormProps } from './form.js'
import { restoreFocus } from './layout.js'
import { notify } from './notice.js'

interface DialogProps extends Partial<FormProps> {
  title: string
  onClose(): void
  isWide?: boolean
}

/**
 * A modal dialog, open for as long as it is rendered. With `onSubmit` it is a form: after success it reloads the data
 * of the page and closes. It stays open if `onSubmit` throws or returns false. Every form names the cluster, so that
 * nobody changes the wrong one.
 */
export function Dialog({ title, onClose, isWide, onSubmit, submitLabel = 'Save', actions, ...form }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null)
  const [titleId, clusterId] = [useId(), useId()]
  const cluster = useCluster()
  useLayoutEffect(() => {
    const opener = document.activeElement
    element.current!.showModal()
    // Restore the focus only after the dialog is removed, because a modal dialog makes the page inert.
    return () => queueMicrotask(() => restoreFocus(opener))
  }, [])
  const submit = async () => {
    try {
      if ((await onSubmit!()) === false) return
    } catch (error) {
      // If the user has closed the dialog during the request, show the error as a toast.
      if (element.current === null) notify(messageOf(error), 'bad')
      throw error
    }
    if (element.current !== null) onClose()
    refreshAll()
  }
  const buttons = (
    <>
      <Button onClick={onClose}>{onSubmit ? 'Cancel' : 'Close'}</Button>
      {actions}
    </>
  )
  return (
    <dialog
      ref={element}
      class={isWide ? 'wide' : undefined}
      aria-labelledby={titleId}
      aria-describedby={onSubmit && clusterId}
      onClose={onClose}
    >
      <h2 id={titleId}>{title}</h2>
      {onSubmit && (
        <p id={clusterId} class={form.isDestructive ? 'dialog-cluster destructive' : 'dialog-cluster'}>
          Cluster <strong>{cluster.name ?? cluster.id ?? 'not identified yet'}</strong>
        </p>
      )}
      {onSubmit ? (
        <Form {...form} submitLabel={submitLabel} onSubmit={submit} actions={buttons} />
      ) : (
        <div class="stack">
          {form.children}
          <div class="row form-actions">{buttons}</div>
        </div>
      )}
    </dialog>
  )
}

interface DialogButtonProps extends ButtonProps {
  dialog(close: () => void): VNode
  onOpen?(): void
}

/** A button that opens the dialog which `dialog` renders. */
export function DialogButton({ dialog, onOpen, ...button }: DialogButtonProps) {
  const [isOpen, setOpen] = useState(false)
  const open = () => {
    onOpen?.()
    setOpen(true)
  }
  return (
    <>
      <Button {...button} onClick={open} />
      {isOpen && dialog(() => setOpen(false))}
    </>
  )
}
