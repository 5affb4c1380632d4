import java.util.List;
import java.util.Map;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.CatalogApi;
import org.openapitools.client.api.StockApi;
import org.openapitools.client.model.*;

/** Creates, changes, sells and ships a product with the Java client of OpenAPI Generator. */
public class Shop {
    public static void main(String[] arguments) throws ApiException {
        var client = new ApiClient().setBasePath(System.getenv("BASE"));
        client.setBearerToken(System.getenv("KEY"));
        var catalog = new CatalogApi(client);
        var stock = new StockApi(client);

        var tent = new ProductInput().sku("TENT-1").name("Tent").category("camping").status(Status.STATUS_ACTIVE)
                .regularPrice(14900L).currency("EUR")
                .attributes(Map.of("sleeping places", 2, "kg", 2.5, "vented", true, "poles", List.of("long", 1)));
        var created = catalog.createProductWithHttpInfo(tent, null);
        var product = created.getData();
        System.out.println("created " + product.getSku());
        System.out.println("listed " + list(catalog, null).size());

        var patch = new ProductPatch().regularPrice(12900L).putAttributesItem("color", "moss");
        var price = catalog.updateProduct(product.getId(), created.getHeaders().get("etag").get(0), patch).getPrice();
        System.out.println("patched " + price.getAmount() + " " + price.getCurrency());

        for (var color : List.of("moss", "red")) {
            System.out.println("filtered " + list(catalog, List.of("sleeping places:2", "color:" + color)).size());
        }

        stock.adjustStock(product.getSku(), new Adjustment().delta(5L), null, null);
        var line = new Line().sku(product.getSku()).quantity(2L);
        var held = stock.createReservation(new ReservationInput().addLinesItem(line), null);
        System.out.println("reserved " + held.getState());
        System.out.println("sold " + stock.confirmReservation(held.getId(), null, null, null).getState());
        System.out.println("shipped " + stock.fulfillReservation(held.getId(), "parcel-1", null, null).getState());
    }

    private static List<Product> list(CatalogApi catalog, List<String> attributes) throws ApiException {
        return catalog.listProducts(null, null, null, null, null, null, attributes, null, null, null).getItems();
    }
}
