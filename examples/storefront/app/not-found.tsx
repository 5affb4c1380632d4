import { Link } from "@/components/link";

export default function NotFound() {
  return (
    <div className="panel narrow">
      <h1>We can’t find that page</h1>
      <Link className="button" href="/search">
        Browse all products
      </Link>
    </div>
  );
}
