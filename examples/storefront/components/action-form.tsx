"use client";

import { type ReactNode, useActionState } from "react";

interface Props {
  action: (previous: unknown, form: FormData) => Promise<string | undefined>;
  className?: string;
  children: ReactNode;
}

/** Shows the message that its action returns, and ignores clicks while the action runs. Disabled buttons would lose the focus. */
export function ActionForm({ action, className, children }: Props) {
  const [message, submit, isPending] = useActionState(action, undefined);
  return (
    <form action={submit} className={className} aria-busy={isPending} onSubmit={(event) => isPending && event.preventDefault()}>
      {children}
      {message && (
        <p role="alert" className="error">
          {message}
        </p>
      )}
    </form>
  );
}
