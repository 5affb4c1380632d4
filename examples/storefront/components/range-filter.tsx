import Form from "next/form";
import { localPath } from "@/lib/edition";
import { BOUNDS, type Filters, numberPattern } from "@/lib/filters";

type Props = { name: string; title?: string; filters: Filters; min?: number | string | null; max?: number | string | null };

/** Limits the price or a numeric attribute. `min` and `max` are the lowest and highest value on offer. */
export async function RangeFilter({ name, title = name, filters, ...offered }: Props) {
  return (
    <Form className="range" action={await localPath(filters.path)} prefetch={false} scroll={false}>
      {filters.besidesRange(name).map(([parameter, value], index) => (
        <input key={index} type="hidden" name={parameter} value={value} />
      ))}
      {BOUNDS.map(({ bound, label }) => (
        <label key={bound}>
          <span className="visually-hidden">{title} </span>
          {label}
          <input
            // The key resets the field when a link changes the filter.
            key={filters.limit(name, bound)}
            name={`${name}_${bound}`}
            defaultValue={filters.limit(name, bound)}
            placeholder={offered[bound]?.toString()}
            // With `type="number"`, some browsers turn "19,50" into 1950. A phone's decimal keypad may have no minus.
            inputMode={Number(offered.min) < 0 ? "text" : "decimal"}
            pattern={numberPattern(name)}
            title="A number such as 1250 or 19.50"
            autoComplete="off"
          />
        </label>
      ))}
      <button aria-label={`Apply the ${title} range`}>Apply</button>
    </Form>
  );
}
