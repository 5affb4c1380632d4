"use client";

export default function ErrorPage({ retry }: { retry: () => void }) {
  return (
    <div className="panel narrow">
      <h1>Something went wrong</h1>
      <p>Please try again in a moment.</p>
      <button className="button" onClick={() => retry()}>
        Try again
      </button>
    </div>
  );
}
