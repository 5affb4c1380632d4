"use client";

import { useTranslations } from "next-intl";

export default function ErrorPage({ retry }: { retry: () => void }) {
  const t = useTranslations("Error");
  return (
    <div className="panel narrow">
      <h1>{t("title")}</h1>
      <p>{t("advice")}</p>
      <button className="button" onClick={() => retry()}>
        {t("retry")}
      </button>
    </div>
  );
}
