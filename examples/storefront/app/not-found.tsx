import { useTranslations } from "next-intl";
import { Link } from "@/components/link";

export default function NotFound() {
  const t = useTranslations("NotFound");
  return (
    <div className="panel narrow">
      <h1>{t("title")}</h1>
      <Link className="button" href="/search">
        {t("browse")}
      </Link>
    </div>
  );
}
