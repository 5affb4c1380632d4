import Form from "next/form";
import { getTranslations } from "next-intl/server";
import { localPath } from "@/lib/edition";
import { BOUNDS, type Filters, numberPattern } from "@/lib/filters";

type Props = { name: string; title: string; filters: Filters; min?: number | string | null; max?: number | string | null };

/** Limits the price or a numeric attribute. `min` and `max` are the lowest and highest value on offer. */
export async function RangeFilter({ name, title, filters, ...offered }: Props) {
  const t = await getTranslations("Filters");
  return (
    <Form className="range" action={await localPath(filters.path)} prefetch={false} scroll={false}>
      {filters.besidesRange(name).map(([parameter, value], index) => (
        <input key={index} type="hidden" name={parameter} value={value} />
      ))}
      {BOUNDS.map((bound) => (
        <label key={bound}>
          <span className="visually-hidden">{title} </span>
          {t(bound)}
          <input
            // The key resets the field when a link changes the filter.
            key={filters.limit(name, bound)}
            name={`${name}_${bound}`}
            defaultValue={filters.limit(name, bound)}
            placeholder={offered[bound]?.toString()}
            // With `type="number"`, some browsers turn "19,50" into 1950. A phone's decimal keypad may have no minus.
            inputMode={Number(offered.min) < 0 ? "text" : "decimal"}
            pattern={numberPattern(name)}
            title={t("numberHint")}
            autoComplete="off"
          />
        </label>
      ))}
      <button aria-label={t("applyRange", { name: title })}>{t("apply")}</button>
    </Form>
  );
}
