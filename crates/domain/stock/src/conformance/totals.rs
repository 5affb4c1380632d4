use super::corrections::unfulfill;
use super::{Subject, amend, paid, parcel, refusal};
use crate::{Amend, Count, LineTotals, Lines, OrderLine, Refusal, Reservation, ReservationFilter};

/// The ordered, canceled, fulfilled and returned units of each line, as in `A 3/1/2/0`.
fn totals(order: &Reservation) -> String {
    let describe = |totals: &LineTotals| {
        format!(
            "{} {}/{}/{}/{}",
            totals.sku, totals.ordered, totals.canceled, totals.fulfilled, totals.returned
        )
    };
    let lines: Vec<_> = order.totals.iter().map(describe).collect();
    lines.join(", ")
}

/// The totals of the only reservation, which must be the same when it is read and when it is
/// listed.
async fn stored_totals(subject: &Subject) -> String {
    let filter = ReservationFilter::default();
    let page = subject.stock.reservations(&filter, None, 1).await;
    let listed = page.expect("a page").items.remove(0);
    assert_eq!(subject.reservation(listed.id).await.as_ref(), Some(&listed));
    totals(&listed)
}

pub(super) async fn totals_include_removed_and_uncounted_lines_and_whole_bundles(subject: Subject) {
    subject.receive("A", 20).await;
    subject.receive("~FREE", 1).await;
    subject.bundle("KIT", &[("A", 2)]).await.expect("a bundle");
    let id = subject.hold(&[("A", 5), ("FREE", 3), ("KIT", 3)]).await.id;
    assert_eq!(stored_totals(&subject).await, "");
    // What the customer has not paid for is not canceled.
    let order = subject.confirm(id, paid(&[("A", 4), ("FREE", 3), ("KIT", 3)]));
    assert_eq!(
        totals(&order.await.expect("confirmed")),
        "A 4/0/0/0, FREE 3/0/0/0, KIT 3/0/0/0"
    );
    subject.amend(id, &[("FREE", 2), ("KIT", 3)]).await;
    let shipped = subject.fulfill(id, parcel(&[("FREE", 2), ("KIT", 3)]));
    assert_eq!(
        totals(&shipped.await.expect("shipped")),
        "A 4/4/0/0, FREE 3/1/2/0, KIT 3/0/3/0"
    );
    let corrected = unfulfill(&subject, id, &[("KIT", 1)]).await;
    corrected.expect("taken back");
    subject.release(id).await;
    let returned = subject.take_back(id, &[("FREE", 1), ("KIT", 2)], None);
    let expected = "A 4/4/0/0, FREE 3/1/2/1, KIT 3/1/2/2";
    assert_eq!(totals(&returned.await.expect("returned")), expected);
    assert_eq!(stored_totals(&subject).await, expected);
}

pub(super) async fn totals_keep_the_skus_with_which_they_were_confirmed(subject: Subject) {
    for sku in ["A", "B", "C"] {
        subject.receive(sku, 5).await;
    }
    let id = subject.order(&[("A", 4), ("B", 3), ("C", 1)]).await;
    // The first two products swap their SKUs.
    for (from, to) in [("A", "X"), ("B", "A"), ("X", "B")] {
        subject.rename(from, Some(to)).await.expect("renamed");
    }
    assert_eq!(
        stored_totals(&subject).await,
        "A 4/0/0/0, B 3/0/0/0, C 1/0/0/0"
    );
    let ambiguous = subject.stock.amend(id, amend(&[("A", 1), ("B", 4)]), None);
    assert!(matches!(
        refusal(ambiguous.await),
        Refusal::AmbiguousSku { .. }
    ));
    let named = [("A", "B", 1), ("B", "A", 4)].map(|(sku, ordered_as, quantity)| OrderLine {
        sku: sku.to_owned(),
        ordered_as: Some(ordered_as.to_owned()),
        quantity,
    });
    let reduction = Amend {
        lines: Some(Lines::of_order(named.into()).expect("valid lines")),
        ..Amend::default()
    };
    subject
        .stock
        .amend(id, reduction, None)
        .await
        .expect("amended");
    // A product takes the SKU of the removed line.
    subject.rename("C", None).await.expect("deleted");
    subject.rename("B", Some("C")).await.expect("renamed");
    let shipped = subject.fulfill(id, parcel(&[("C", 3)])).await;
    shipped.expect("shipped");
    assert_eq!(
        stored_totals(&subject).await,
        "A 4/0/3/0, B 3/2/0/0, C 1/1/0/0"
    );
}

pub(super) async fn an_import_of_fewer_orders_cancels_nothing(subject: Subject) {
    for unshipped in [3, 5, 2] {
        let count = Count {
            unshipped: Some(unshipped),
            ..super::count("A", Some("default"), 9)
        };
        subject.count(count).await;
        assert_eq!(
            stored_totals(&subject).await,
            format!("A {unshipped}/0/0/0")
        );
    }
}
